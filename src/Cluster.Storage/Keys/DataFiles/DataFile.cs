using Cluster.Storage.Files;
using Cluster.Storage.State;

namespace Cluster.Storage.Keys.DataFiles;

/// <summary>
/// An open, immutable data file. Readers on any thread call <see cref="TryAcquire"/>, which keeps the file readable until they release it,
/// even if it is unlinked.
/// </summary>
internal sealed class DataFile(uint number, DataFileInfo info, long valueBytes, long tombstones, IDataFile file)
{
    /// <summary>Distinguishes data file numbers from segment numbers in a value's location.</summary>
    public const uint NumberFlag = 0x8000_0000;

    private ReferenceCount _references = new();

    /// <summary>Never reused within this process.</summary>
    public uint Number => number;

    public DataFileInfo Info => info;

    /// <summary>Bytes of the operations that put a value.</summary>
    public long ValueBytes => valueBytes;

    public long Tombstones => tombstones;

    public IDataFile File => file;

    public bool TryAcquire() => _references.TryAdd();

    public void Release()
    {
        if (_references.RemoveIsLast())
            file.Dispose();
    }
}
