using Cluster.Storage.Files;
using Cluster.Storage.Integrity;
using Cluster.Storage.State;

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

    public bool TryAcquire() => _references.TryAdd();

    public void Release()
    {
        if (_references.RemoveIsLast())
            File.Dispose();
    }
}
