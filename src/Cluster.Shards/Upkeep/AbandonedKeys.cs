using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Upkeep;

/// <summary>Walks round the committed keys of the spaces that FLUSHDB has abandoned. Owned by the shard's actor.</summary>
internal sealed class AbandonedKeys(ShardStore store)
{
    private const int KeysPerRound = 1024;

    private int _space;
    private ulong _cursor;

    // What the pass through that space has found so far. One part of it may have only lost names while others are not swept yet.
    private bool _hasFoundKey;
    private bool _hasFoundName;

    /// <summary>The locations of the next keys. Null if no key is abandoned.</summary>
    /// <param name="stuck">A space in which a whole pass has found only keys whose names are lost. No delete can remove those.</param>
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
            ulong start = space == _space ? _cursor : 0;
            if (start == 0) _hasFoundKey = _hasFoundName = false;
            _cursor = store.ScanCommitted(start, KeysPerRound, places, space.Value);
            _space = space.Value;
            _hasFoundKey |= places.Count > before;
            _hasFoundName = _hasFoundName || !places.Skip(before).All(HasLostName);
            if (_cursor != 0) break;
            if (_hasFoundKey && !_hasFoundName) stuck = space;
        }

        return places;
    }

    private bool HasLostName(ValueLocation place) => store.Repair.IsLost(place, out byte[]? key) && key is null;
}
