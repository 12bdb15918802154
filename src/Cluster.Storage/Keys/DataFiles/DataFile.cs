using Cluster.Storage.Log.DiskSpace;
using Cluster.Storage.State;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>
/// An open, immutable data file. Readers on any thread call <see cref="TryAcquire"/>, which keeps the file readable until they release it,
/// even if it is unlinked.
/// </summary>
internal sealed class DataFile(DataFileInfo info, long valueBytes, long tombstones, CheckedFile file)
{
    /// <summary>Distinguishes data file numbers from segment numbers in a value's location.</summary>
    public const uint NumberFlag = 0x8000_0000;

    private ReferenceCount _references = new();

    /// <summary>Never reused within this process.</summary>
    public uint Number => file.Number;

    public DataFileInfo Info => info;

    /// <summary>Bytes of the operations that put a value.</summary>
    public long ValueBytes => valueBytes;

    public long Tombstones => tombstones;

    /// <summary>Whoever reads from it verifies whole sections.</summary>
    public IDataFile File => file.File!;

    public CheckedFile Checked => file;

    /// <summary>Set by a holder once the file's deletion is durable. It gets the file after the last reader.</summary>
    public FileReclaimer? Reclaimer { get; set; }

    public bool TryAcquire() => _references.TryAdd();

    public void Release()
    {
        if (!_references.RemoveIsLast())
            return;
        if (Reclaimer is null)
            File.Dispose();
        else
            Reclaimer.Add(File, info.Bytes);
    }
}
