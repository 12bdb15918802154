namespace Cluster.Buckets.Documents;

/// <summary>
/// Changes of one index that wait, to be applied in the order of their keys. A write of many documents then changes each page of the
/// index once, and not once for each of its entries. Invariant: no key waits twice, and no waiting key can be refused as a duplicate.
/// </summary>
internal sealed class PendingEntries
{
    public const int BytesPerEntry = 64;

    private readonly List<(byte[] Key, long Record, bool IsRemoval)> _entries = [];

    public long Bytes { get; private set; }

    public void Add(byte[] key, long record, bool isRemoval)
    {
        _entries.Add((key, record, isRemoval));
        Bytes += BytesPerEntry + key.Length;
    }

    public void Apply(TreeWriter trees, StoredIndex index)
    {
        _entries.Sort((a, b) => KeyOrder.Compare(a.Key, b.Key));
        foreach (var (key, record, isRemoval) in _entries)
        {
            if (isRemoval && trees.Remove(index.Root, key) < 0)
                throw BucketException.Corrupt($"the index {index.Name} lacks record {record}");
            if (!isRemoval && !trees.Put(index.Root, key, []))
                throw BucketException.Corrupt($"the index {index.Name} has record {record} twice");
        }

        _entries.Clear();
        Bytes = 0;
    }
}
