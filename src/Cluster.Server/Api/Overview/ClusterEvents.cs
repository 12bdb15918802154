using System.Collections.Immutable;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Api.Overview;

/// <param name="Kind">lost, node, leader or move.</param>
internal sealed record ClusterEvent(DateTime Time, string Kind, string Text);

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
            select (same.Key.Kind, ShardList.Before(same.Key.Text, same)!);
        foreach (var (kind, text) in ofNodes.Concat(ofShards).Concat(ChangesOf(view)))
            Recent = [new(now, kind, text), .. Recent.Take(KeptMax - 1)];
        foreach (int retired in _shards.Keys.Except(view.Serving.Select(shard => shard.Shard)).ToList()) _shards.Remove(retired);
    }

    private IEnumerable<(string, string)> ChangesOf(TopologyView view)
    {
        var old = _move;
        _move = (view.Move?.Move ?? 0, view.Move is { Children.IsEmpty: false });
        if (old is null || old == _move || view.Move is not { } move) yield break;
        yield return ("move", move.Children.IsEmpty ? move.WithoutKeys().ToString() : $"move {move.Move} has begun");
    }

    private IEnumerable<(string, string)> ChangesOf(NodePlacement node, TopologyView view, bool isReached)
    {
        string name = view.NameOf(node.Node);
        bool isKnown = _nodes.TryGetValue(node.Node, out var old);
        if (isKnown || isReached) _nodes[node.Node] = (isReached, node.Duty);
        if (!isKnown) yield break;
        if (old.IsReached != isReached) yield return isReached ? ("node", $"{name} is back") : ("lost", $"{name} is unreachable");
        if (old.Duty != node.Duty) yield return ("node", $"{name} is now {DutyName.Of(node.Duty)}");
    }

    private IEnumerable<(string Kind, string Text)> ChangesOf(ShardView shard, TopologyView view)
    {
        if (shard is not { Leader: { } leader, Replicas.IsEmpty: false }) yield break;
        var old = _shards.GetValueOrDefault(shard.Shard, shard);
        _shards[shard.Shard] = shard;
        if (old.Leader is { } former && former != leader)
            yield return ("leader", $"{view.NameOf(leader)} took over from {view.NameOf(former)}");

        foreach (string node in OnlyIn(shard, old)) yield return ("move", $"replica added on {node}");
        foreach (string node in OnlyIn(old, shard)) yield return ("move", $"replica removed from {node}");

        IEnumerable<string> OnlyIn(ShardView one, ShardView other) =>
            from replica in one.Replicas where other.Replicas.All(any => any.Node != replica.Node) select view.NameOf(replica.Node);
    }
}
