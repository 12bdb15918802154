using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Reports;

/// <summary>
/// The shards that have no member outside their placement. Only a leader can confirm that, but its word outlasts it: later leaders add
/// only nodes of the placement (M17). So it holds until a node leaves the placement, which an epoch that was not seen here may have done.
/// Nodes pass it on for leaderless shards, so a restart loses it only if all nodes are down. The topology actor writes, any thread reads.
/// </summary>
internal sealed class SettledShards(ShardMembersMap members)
{
    private readonly ConcurrentDictionary<int, ImmutableArray<Guid>> _placements = [];
    private long _epoch;

    public bool Contains(TopologyContent content, int shard) =>
        _placements.TryGetValue(shard, out var nodes) && IsWithin(nodes, content.HoldersOf(shard));

    /// <summary>Call it with every topology that is adopted, and now and then for the reports.</summary>
    public void Review(TopologyContent content)
    {
        if (content.Epoch > _epoch + 1) _placements.Clear();
        if (content.Epoch != _epoch) Forget(content.Map);
        _epoch = content.Epoch;
        foreach (int shard in content.RunningShards)
        {
            var (known, placement) = (members[shard], content.HoldersOf(shard));
            bool isSettled = known.Leader is { } leader && members.IsCurrent(leader, _epoch)
                ? IsWithin(known.Voters, placement) && IsWithin(known.Learners, placement)
                    && (members.IsKnownIn(shard, _epoch) || Contains(content, shard))
                : Contains(content, shard);
            if (isSettled) _placements[shard] = placement;
            else _placements.TryRemove(shard, out _);
        }
    }

    /// <summary>Those for which no leader speaks. Null if there are none.</summary>
    public ImmutableArray<int>? Leaderless(TopologyContent content, Func<Guid, bool> isHere) =>
        content.RunningShards.Where(shard => !(members[shard].Leader is { } leader && isHere(leader)) && Contains(content, shard))
            .ToImmutableArray() is { Length: > 0 } shards ? shards : null;

    public void Take(TopologyContent content, NodeReport report)
    {
        if (report.Settled is not { } shards || report.Epoch != content.Epoch) return;
        foreach (int shard in content.RunningShards.Intersect(shards)) _placements[shard] = content.HoldersOf(shard);
    }

    private void Forget(ShardMap map)
    {
        foreach (int gone in _placements.Keys.Where(shard => map.Is(shard, ShardLife.Gone))) _placements.TryRemove(gone, out _);
    }

    private static bool IsWithin(ImmutableArray<Guid> nodes, ImmutableArray<Guid> placement)
    {
        foreach (var node in nodes)
            if (!placement.Contains(node)) return false;
        return true;
    }
}
