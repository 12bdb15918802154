using Cluster.Storage;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>Reads collections from a store on which no replica runs.</summary>
public sealed class OfflineDump(ShardStore store)
{
    // A dump calls no other command.
    private readonly StagedKeys _keys = new(store, new HybridClock(TimeProvider.System), commands: null!);

    public ShardStore Store => store;

    /// <summary>As <see cref="DumpWriter.Write"/>, also for an expired key. The result is valid until the next call. Blocks.</summary>
    public ReadOnlySpan<byte> Write(scoped ReadOnlySpan<byte> key, DumpPartHandler earlierParts)
    {
        _keys.Close();
        _keys.Open(KeyView.Frozen, shard: 0, now: 0);
        return DumpWriter.Write(_keys.Keyspace, key, earlierParts);
    }
}
