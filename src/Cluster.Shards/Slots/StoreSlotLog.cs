using Cluster.Storage.Store;

namespace Cluster.Shards.Slots;

/// <summary>Adapts a store's log for slot management. Only the store's owner may use it.</summary>
internal sealed class StoreSlotLog(ShardStore store) : ISlotLog
{
    public Lsn First => store.FirstLsn;

    public Lsn Last => store.LastLsn;

    public long BytesFrom(Lsn lsn) => store.LogBytesFrom(lsn);

    public bool EndsSegmentWithin(Lsn from, Lsn to) => store.EndsSegmentWithin(from, to);

    public bool IsQuiet(Lsn first, Lsn last) => store.IsQuiet(first, last);
}
