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
    /// <param name="stuck">A space in which this round has found only keys whose names are lost. No delete can remove those.</param>
    public List<ValueLocation>? Next(out int? stuck)
    {
        stuck = null;
        if (!store.Databases.HasAbandonedKeys) return null;
        var places = new List<ValueLocation>();
        for (int? space = store.Databases.NextAbandoned(_space) ?? store.Databases.NextAbandoned(0);
            space is not null && places.Count < KeysPerRound;
            space = store.Databases.NextAbandoned(++_space))
        {
            int before = places.Count;
            _cursor = store.ScanCommitted(space == _space ? _cursor : 0, KeysPerRound, places, space.Value);
            _space = space.Value;
            if (places.Count > before && places.Skip(before).All(HasLostName)) stuck = space;
            if (_cursor != 0) break;
        }

        return places;
    }

    private bool HasLostName(ValueLocation place) => store.Repair.IsLost(place, out byte[]? key) && key is null;
}
