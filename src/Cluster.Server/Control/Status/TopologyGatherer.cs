using System.Collections.Immutable;
using Cluster.Server.Http;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Status;

/// <summary>
/// Merges all nodes' views of the topology. A node has first-hand state only for its own replicas and the shards it leads, so each
/// replica's state is taken from its own node. If that node is unreachable, the state comes from the leader with the highest term, and the
/// replica does not count as replicating. Nor does one whose node does not know the newest leader.
/// </summary>
internal sealed class TopologyGatherer(Guid self, ITopologyView local, PeerClient peers)
{
    public async Task<TopologyView> GatherAsync(TimeSpan? patience = null)
    {
        var own = local.Current;
        // Ask every node: one that the Akka cluster has downed may be alive, and its replicas still count.
        var others = own.Nodes.Where(node => node.Id != self).ToArray();
        var answers = await Task.WhenAll(others.Select(node => AskAsync(node, patience))).ConfigureAwait(false);
        var views = new Dictionary<Guid, TopologyView> { [self] = own };
        for (int i = 0; i < others.Length; i++)
            if (answers[i] is { } answer) views[others[i].Id] = answer.ToView();
        return Merge(own, views);
    }

    internal static TopologyView Merge(TopologyView own, IReadOnlyDictionary<Guid, TopologyView> views)
    {
        var shards = ImmutableArray.CreateBuilder<ShardView>(own.Shards.Length);
        foreach (var shard in own.Shards)
        {
            var newest = shard;
            foreach (var view in views.Values)
                if (Find(view, shard.Shard) is { } other && IsNewer(other, newest)) newest = other;
            long commit = shard.CommitLsn;
            foreach (var view in views.Values) commit = Math.Max(commit, Find(view, shard.Shard)?.CommitLsn ?? 0);
            var leader = newest.Leader is { } node && views.TryGetValue(node, out var leading)
                ? Find(leading, shard.Shard) ?? newest
                : newest;
            var replicas = ImmutableArray.CreateBuilder<ReplicaStatus>(leader.Replicas.Length);
            foreach (var replica in leader.Replicas) replicas.Add(StatusOf(replica, newest, views));
            shards.Add(shard with { Term = newest.Term, Leader = newest.Leader, CommitLsn = commit, Replicas = replicas.ToImmutable() });
        }

        return own with { Shards = shards.MoveToImmutable() };
    }

    private static ReplicaStatus StatusOf(ReplicaStatus hearsay, ShardView newest, IReadOnlyDictionary<Guid, TopologyView> views)
    {
        if (!views.TryGetValue(hearsay.Node, out var view)) return hearsay with { State = ShardState.Recovering };
        if (Find(view, newest.Shard) is not { } known) return hearsay with { State = ShardState.Recovering };
        bool isCutOff = newest.Leader is not null && (known.Leader, known.Term) != (newest.Leader, newest.Term);
        foreach (var replica in known.Replicas)
        {
            if (replica.Node != hearsay.Node) continue;
            return isCutOff && replica.State is ShardState.Replicating or ShardState.Leading
                ? replica with { State = ShardState.CatchingUp }
                : replica;
        }

        return hearsay with { State = ShardState.Recovering };
    }

    private static bool IsNewer(ShardView other, ShardView than) =>
        other.Term > than.Term || (other.Term == than.Term && than.Leader is null && other.Leader is not null);

    private static ShardView? Find(TopologyView view, int shard) =>
        shard < view.Shards.Length && view.Shards[shard].Shard == shard
            ? view.Shards[shard]
            : view.Shards.FirstOrDefault(other => other.Shard == shard);

    private Task<TopologyDocument?> AskAsync(NodeView node, TimeSpan? patience) =>
        peers.AskAsync<TopologyDocument>(node, HttpMethod.Get, $"{ControlPaths.Topology}?view=local", patience);
}
