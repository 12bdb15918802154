using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep;

/// <summary>Walks round the committed keys of the spaces that FLUSHDB has abandoned. Owned by the shard's actor.</summary>
internal sealed class AbandonedKeys(ShardStore store)
{
    private const int KeysPerRound = 1024;

    private int _space;
    private ulong _cursor;

    /// <summary>The locations of the next keys. Null if no key is abandoned.</summary>
    public List<ValueLocation>? Next()
    {
        if (!store.Databases.HasAbandonedKeys) return null;
        var places = new List<ValueLocation>();
        for (int? space = store.Databases.NextAbandoned(_space) ?? store.Databases.NextAbandoned(0);
            space is not null && places.Count < KeysPerRound;
            space = store.Databases.NextAbandoned(++_space))
        {
            _cursor = store.ScanCommitted(space == _space ? _cursor : 0, KeysPerRound, places, space.Value);
            _space = space.Value;
            if (_cursor != 0) break;
        }

        return places;
    }
}
