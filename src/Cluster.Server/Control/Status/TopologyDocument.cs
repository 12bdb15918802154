using System.Runtime.InteropServices;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Control.Status;

/// <summary>The /api/topology document. Nodes appear by name, or by id if not in the topology.</summary>
internal sealed record TopologyDocument(
    long Epoch, [Optional] int? Level, [Optional] int? RequiredLevel, TopologyDocument.NodeRow[] Nodes, TopologyDocument.ShardRow[] Shards,
    TopologyDocument.Moves? Placement = null, MoveProgress? Move = null)
{
    /// <param name="Role">"reader", or absent for a voter.</param>
    public sealed record NodeRow(
        Guid Id, string Name, string Remote, string Resp, string Http, string Region, NodeStatus Status,
        int? LowestLevel = null, int? HighestLevel = null, string? Role = null);

    /// <param name="Life">serving, planned or retired. It and the keys are there once the cluster has had a move.</param>
    public sealed record ShardRow(
        int Shard, long Term, string? Leader, long CommitLsn, ReplicaRow[] Replicas, string? Life = null, string? Keys = null);

    public sealed record ReplicaRow(string Node, ShardRole Role, ShardState State, long AppliedLsn, long DurableLsn);

    public sealed record Moves(int Moving, int Leaderless, DutyRow[] Nodes);

    public sealed record DutyRow(string Node, string Duty, long SilentSinceMicros, int Replicas, int Leaders);

    public static TopologyDocument Of(TopologyView view)
    {
        var nodes = view.Nodes.Select(node => new NodeRow(
            node.Id, node.Name, node.Remote, node.Resp, node.Http, node.Region, node.Status, node.Levels?.Lowest, node.Levels?.Highest,
            node.IsReader ? "reader" : null));
        var shards = view.Shards.Select(shard => new ShardRow(
            shard.Shard, shard.Term, shard.Leader is { } leader ? view.NameOf(leader) : null, shard.CommitLsn,
            [.. shard.Replicas.Select(one => new ReplicaRow(view.NameOf(one.Node), one.Role, one.State, one.AppliedLsn, one.DurableLsn))],
            view.Map is null ? null : ApiJson.NameOf(shard.Life), view.Map?[shard.Shard].Keys.ToString()));
        var duties = view.Placement.Nodes.Select(node => new DutyRow(
            view.NameOf(node.Node), DutyName.Of(node.Duty), node.Away, node.Replicas, node.Leaders));
        var placement = new Moves(view.Placement.Moving, view.Placement.Leaderless, [.. duties]);
        return new(view.Epoch, view.Level, view.RequiredLevel, [.. nodes], [.. shards], placement, view.Move?.WithoutKeys());
    }

    /// <summary>The nodes and shards, which is what a merge of views needs.</summary>
    public TopologyView ToView()
    {
        var nodes = Nodes.Select(node => new NodeView(node.Id, node.Name, node.Remote, node.Resp, node.Http, node.Region, node.Status));
        var shards = Shards.Select(shard => new ShardView(
            shard.Shard, shard.Term, shard.Leader is { } leader ? IdOf(leader) : null, shard.CommitLsn,
            [.. shard.Replicas.Select(one => new ReplicaStatus(IdOf(one.Node), one.Role, one.State, one.AppliedLsn, one.DurableLsn))]));
        return new(Epoch, [.. nodes], [.. shards]);

        Guid IdOf(string name) => Array.FindLast(Nodes, node => node.Name == name)?.Id ?? Guid.Parse(name);
    }
}
