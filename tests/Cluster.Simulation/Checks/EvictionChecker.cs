using Cluster.Commands.Collections;
using Cluster.Commands.Execution;
using Cluster.Shards.Status;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Simulation.Checks;

/// <summary>
/// C60 to C62: a leader evicts only a key that exists and that its policy allows, and only while the live data of the log before exceeds
/// the shard's least share. The eviction enters the key's history as a delete.
/// </summary>
internal sealed class EvictionChecker(SimulatedWorld world)
{
    private const int OverheadBytes = 64;

    private readonly Dictionary<int, (int Space, int NameBytes, SeenChange Change)> _keys = [];
    private readonly Dictionary<(PageOwner Owner, uint), int> _pageBytes = [];
    private long _peakBytes;

    private bool GoesByAge => world.DataShards > 1 && world.Settings.Limit.Policy is { IsVolatile: false, Order: not EvictionOrder.Random };

    private long OthersPeakBytes => world.Shards.Sum(shard => shard.Checker.Evictions._peakBytes) - _peakBytes;

    /// <summary>Returns whether the record can be an eviction. It precedes <see cref="Apply"/>.</summary>
    public bool Check(SeenRecord record)
    {
        var limit = world.Settings.Limit;
        var change = record.Numbered is [{ Database: not DatabaseTable.None } numbered] ? numbered.Change : record.Change;
        if (!limit.Policy.Evicts || record.Stamp is not null || change is not { Value: null })
            return false;
        if (!_keys.TryGetValue(change.Key, out var stored))
            world.Fail($"record {record.Lsn} evicts key {change.Key}, which does not exist");
        // What other shards cannot evict may take this one's share.
        long share = limit.Policy.IsVolatile && world.DataShards > 1 ? 0 : limit.Bytes / world.DataShards - ShardShares.EmptyShardBytes;
        // So may their warmer keys, of which the leader can have an old size.
        if (GoesByAge)
            share = Math.Min(share, limit.Bytes - world.DataShards * ShardShares.EmptyShardBytes - OthersPeakBytes);
        long expiresAt = stored.Change.ExpiresAt, live = LiveBytesAt(record.Previous);
        bool isSpared = limit.Policy.IsVolatile && (expiresAt == 0 || KeyTags.HasFieldExpiry(stored.Change.Tag));
        if (isSpared || live < share * 9 / 10)
        {
            if (expiresAt == 0 || expiresAt > record.Timestamp + record.ExpiryOffset)
                world.Fail($"record {record.Lsn} evicts key {change.Key} under {limit.Policy}, with {live} of {share} bytes in the shard");
            return false;
        }

        if (change.Key >= 0)
            world.Clients.History[change.Key].Evicted(record.AppendedAt, world.Loop.Now);
        world.Coverage.Evictions += expiresAt == 0 ? 1 : 0;
        world.Coverage.CollectionsEvicted += expiresAt == 0 ? record.Pages.Count : 0;
        return true;
    }

    public void Apply(SeenRecord record)
    {
        if (!world.Settings.Limit.Policy.Evicts)
            return;
        foreach (var change in record.Changes)
            Store(0, sizeof(int), change);
        foreach (var key in record.Numbered)
            Store(key.Space, SpaceKeys.HeaderBytes + 1, key.Change);
        foreach (var page in record.Pages)
        {
            _pageBytes.Remove((page.Owner, page.Number));
            if (page.Value is not null)
                _pageBytes.Add((page.Owner, page.Number), OverheadBytes + PageKey.Bytes + page.Value.Length);
        }

        if (GoesByAge)
            _peakBytes = Math.Max(_peakBytes, LiveBytesAt(record));
    }

    private void Store(int space, int nameBytes, SeenChange change)
    {
        _keys.Remove(change.Key);
        if (change.Value is not null)
            _keys.Add(change.Key, (space, nameBytes, change));
    }

    private long LiveBytesAt(SeenRecord record)
    {
        var keys = _keys.Values.Where(key => record.Spaces.Contains(key.Space)).ToList();
        var owners = keys.Where(key => KeyTags.HasPages(key.Change.Tag)).Select(key => PageRange.OfHead(key.Change.Value).Owner).ToList();
        return keys.Sum(key => OverheadBytes + key.NameBytes + key.Change.Value!.Length + (key.Change.ExpiresAt != 0 ? sizeof(long) : 0))
            + _pageBytes.Where(page => owners.Contains(page.Key.Owner)).Sum(page => page.Value);
    }
}
