using Cluster.Commands.Hashes;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Expiry;

/// <summary>Changes the hashes of a restored store, on which no replica runs.</summary>
internal static class RestoredFields
{
    private const int TimersPerRound = 1024;
    private const int BytesPerStep = 64 << 10;
    private const int BytesPerRecord = 1 << 20;

    /// <summary>Removes the expiry from the fields that were live at that cluster time. Can be repeated after a crash. Blocks.</summary>
    public static void Persist(ShardStore store, long moment, Action<ReadOnlySpan<byte>, ReadOnlySpan<KeyOperation>> commit)
    {
        var keys = new StagedKeys(store, new HybridClock(TimeProvider.System));
        var (cursor, timers) = (default(ExpiryCursor), new List<ExpiredKey>());
        keys.Open(KeyView.Frozen, shard: 0, moment);
        do
        {
            timers.Clear();
            store.NextTimers(long.MaxValue, TimersPerRound, ref cursor, timers);
            for (int i = 0; i < timers.Count;)
            {
                var expiries = FieldTimers.Open(keys.Keyspace, PageKey.OfHash(timers[i].Hash).Span)?.Expiries;
                expiries?.PersistSome(BytesPerStep);
                if (expiries is not { Any: true }) i++;
                keys.Keyspace.EndCommand();
                if (i < timers.Count && keys.Writes.Bytes.Length < BytesPerRecord) continue;

                if (!keys.Writes.Operations.IsEmpty) commit(keys.Writes.Bytes, keys.Writes.Operations);
                keys.Close();
                keys.Open(KeyView.Frozen, shard: 0, moment);
            }
        }
        while (!cursor.IsAtStart);
    }
}
