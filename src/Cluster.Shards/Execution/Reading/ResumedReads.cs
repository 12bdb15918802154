using Cluster.Shards.Batches;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Store;

namespace Cluster.Shards.Execution.Reading;

/// <summary>
/// Keeps an MGET atomic whose values are too large for one reply. Its first deferred key carries a mark to the next step: 32 bits of the
/// commit LSN, and a checksum of where the remaining values are.
/// Invariant: a step returns values only if no remaining key has been written since the step before. Equal places show that, because a
/// store never reuses one (S25). After a merge or on another replica the log shows it, as for a WATCH (C14).
/// </summary>
internal static class ResumedReads
{
    public static long Mark(ShardStore store, CommandBatch batch, int from) =>
        (store.CommitLsn.Value << 32) | ChecksumOfPlaces(store, batch, from);

    /// <summary>For a batch that begins with the rest of an MGET. If it returns false, those keys have an error.</summary>
    public static bool TryContinue(ShardStore store, CommandBatch batch)
    {
        long mark = ResumeMark.In(batch, 0);
        if (mark == 0 || (uint)mark == ChecksumOfPlaces(store, batch, 0) || IsUnchangedInLog(store, batch, (uint)(mark >> 32))) return true;
        for (int i = 0; i < batch.Count && batch[i].IsJoined; i++)
            batch.Replies.SetError(i, "TRYAGAIN a key may have changed during this large MGET: ask for fewer keys"u8);
        return false;
    }

    private static uint ChecksumOfPlaces(ShardStore store, CommandBatch batch, int from)
    {
        var checksum = default(HashCode);
        checksum.Add(store);
        for (int i = from; i < batch.Count && batch[i].IsJoined; i++)
        {
            Add(ref checksum, store.Databases.Find(batch[i].Database, batch.Key(i)));
            // A replica answers such a batch from committed keys, and a leader that stands in for it from the newest.
            if (batch.ReadOnly) Add(ref checksum, store.FindCommitted(store.Databases.CommittedKeyOf(batch[i].Database, batch.Key(i))));
        }

        return (uint)checksum.ToHashCode();
    }

    private static bool IsUnchangedInLog(ShardStore store, CommandBatch batch, uint lsnBits)
    {
        long lsn = store.LastLsn.Value - ((uint)store.LastLsn.Value - lsnBits);
        if (lsn < Lsn.First.Value || (batch.ReadOnly && lsn > store.CommitLsn.Value)) return false;
        var (watches, since) = (new InheritedWatches(store), new WatchToken(store.Terms.TermAt(new Lsn(lsn)).Value, lsn));
        for (int i = 0; i < batch.Count && batch[i].IsJoined; i++)
        {
            var id = store.Databases.IdOf(batch[i].Database, batch.Key(i));
            if (!watches.TryAdd(id, since, store.Databases.Find(id))) return false;
        }

        return watches.AreUnchanged(out _);
    }

    private static void Add(ref HashCode checksum, in KeyLookup lookup)
    {
        checksum.Add(lookup.Found ? lookup.Location.File : 0);
        checksum.Add(lookup.Found ? lookup.Location.Offset : 0);
    }
}
