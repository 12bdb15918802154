using Cluster.Platform.Memory;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Actors.Topology;

/// <summary>Judges a wish by the nodes' reports, on the node that an operator asks. Only its topology actor may call it.</summary>
internal static class MoveAdmission
{
    public const string Unneeded = "nothing moves: the shards have those keys already\r\n";

    /// <returns>An error, or else the text of a dry run. A dry run that does not fit says so in its text.</returns>
    public static (string Error, string Preview) Judge(NodeContext node, TopologyContent content, AdminRequest order, long now)
    {
        var (members, directory) = (node.Members, node.Shards!.Directory);
        if (order.Argument > content.Map.Moves + (content.Map.IsMoving ? 0 : 1))
            return ($"TRYAGAIN this node has not seen move {order.Argument - 1} end", "");
        var (error, planned) = MoveRules.Begin(content, order.Argument, order.Wish!, other => members.IsHere(other, now));
        if (error.Length > 0) return (error, "");
        if (order.Argument <= content.Map.Moves) return ("", $"move {order.Argument} has that goal, and has begun already\r\n");
        if (planned is null) return ("", Unneeded);
        foreach (int parent in planned.Map.Parents)
            if (members[parent].Leader is not { } leader || !members.IsHere(leader, now))
                return ($"TRYAGAIN shard {parent} has no leader: start the nodes that CLUSTER PLACEMENT lists as unreachable", "");

        var own = MemoryReport.Of(MemoryBudget.OfProcess, directory, node.SpareDiskBytes());
        MemoryReport? ReportOf(Guid other) => other == node.Contact.Self.Id ? own : members.LastReportOf(other)?.Memory;
        (ShardSize, int) ContentOf(int shard) =>
            ReportOf(members[shard].Leader!.Value) is { } report ? (report.SizeOf(shard), report.DatabasesOf(shard)) : default;
        var combined = content.Nodes.SelectMany(other => members.LastReportOf(other.Id)?.Combined ?? [])
            .Concat(directory.Combined.Report(now));
        long? WatchedBy(Guid other) =>
            other == node.Contact.Self.Id ? directory.Combined.WatchedSeconds(now) : members.LastReportOf(other)?.WatchedSeconds;
        var watched = content.Nodes.Where(other => !content.IsReader(other.Id)).Select(other => (other.Name, WatchedBy(other.Id)));
        var cost = new MoveCost(planned, ContentOf, ReportOf)
        {
            Warnings =
            [
                .. MoveWarnings.OfWatch(planned.Map, watched),
                .. MoveWarnings.Of(planned, combined, node.Membership.IsStandaloneIn(content)),
            ],
        };
        return order.Verb == AdminOperation.PreviewMove ? ("", cost.ToString()) : (cost.Refusal, "");
    }
}
