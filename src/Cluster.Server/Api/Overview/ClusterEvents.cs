using System.Collections.Immutable;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Overview;

/// <param name="Kind">lost, node, leader or move.</param>
/// <param name="Nodes">The names of those that it concerns. Release 0.6.0 sends none.</param>
internal sealed record ClusterEvent(DateTime Time, string Kind, string Text, string[]? Nodes = null);

/// <summary>Derives events from successive views of the topology. One thread observes, and any may read.</summary>
internal sealed class ClusterEvents
{
    private const int KeptMax = 100;

    private readonly Dictionary<Guid, (bool IsReached, NodeDuty Duty)> _nodes = [];

    /// <summary>Each shard as it was when it last had a leader.</summary>
    private readonly Dictionary<int, ShardView> _shards = [];

    /// <summary>The newest move, and whether it was under way. Null before the first view.</summary>
    private (int Number, bool IsUnderWay)? _move;

    /// <summary>Newest first.</summary>
    public ImmutableArray<ClusterEvent> Recent { get; private set; } = [];

    /// <param name="unlinked">A broken link reveals a dead node sooner than its missing reports do.</param>
    public void Observe(TopologyView view, IReadOnlySet<Guid> unlinked, DateTime now)
    {
        var ofNodes = view.Placement.Nodes.SelectMany(node => ChangesOf(node, view, node.IsHeard && !unlinked.Contains(node.Node)));
        var ofShards =
            from shard in view.Serving
            from change in ChangesOf(shard, view)
            group shard.Shard by change into same
            select same.Key with { Text = ShardList.Before(same.Key.Text, same)! };
        foreach (var change in ofNodes.Concat(ofShards).Concat(ChangesOf(view)))
            Recent = [change.At(now), .. Recent.Take(KeptMax - 1)];
        foreach (int retired in _shards.Keys.Except(view.Serving.Select(shard => shard.Shard)).ToList()) _shards.Remove(retired);
    }

    private IEnumerable<Change> ChangesOf(TopologyView view)
    {
        var old = _move;
        _move = (view.Move?.Move ?? 0, view.Move is { Children.IsEmpty: false });
        if (old is null || old == _move || view.Move is not { } move) yield break;
        yield return new("move", move.Children.IsEmpty ? move.WithoutKeys().ToString() : $"move {move.Move} has begun");
    }

    private IEnumerable<Change> ChangesOf(NodePlacement node, TopologyView view, bool isReached)
    {
        string name = view.NameOf(node.Node);
        bool isKnown = _nodes.TryGetValue(node.Node, out var old);
        if (isKnown || isReached) _nodes[node.Node] = (isReached, node.Duty);
        if (!isKnown) yield break;
        if (old.IsReached != isReached)
            yield return isReached ? new("node", $"{name} is back", name) : new("lost", $"{name} is unreachable", name);
        if (old.Duty != node.Duty) yield return new("node", $"{name} is now {DutyName.Of(node.Duty)}", name);
    }

    private IEnumerable<Change> ChangesOf(ShardView shard, TopologyView view)
    {
        if (shard is not { Leader: { } leader, Replicas.IsEmpty: false }) yield break;
        var old = _shards.GetValueOrDefault(shard.Shard, shard);
        _shards[shard.Shard] = shard;
        if (old.Leader is { } former && former != leader)
        {
            string successor = view.NameOf(leader);
            string predecessor = view.NameOf(former);
            yield return new("leader", $"{successor} took over from {predecessor}", successor, predecessor);
        }

        foreach (string node in OnlyIn(shard, old)) yield return new("move", $"replica added on {node}", node);
        foreach (string node in OnlyIn(old, shard)) yield return new("move", $"replica removed from {node}", node);

        IEnumerable<string> OnlyIn(ShardView one, ShardView other) =>
            from replica in one.Replicas where other.Replicas.All(any => any.Node != replica.Node) select view.NameOf(replica.Node);
    }

    /// <summary>Equal changes of several shards become one event.</summary>
    private sealed record Change(string Kind, string Text, string? Node = null, string? OtherNode = null)
    {
        public ClusterEvent At(DateTime time) => new(time, Kind, Text, [.. new[] { Node, OtherNode }.OfType<string>()]);
    }
}
