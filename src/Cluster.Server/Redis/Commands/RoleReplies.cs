using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// What ROLE and INFO say of primaries and replicas. Every voter is a primary, because it accepts writes and may lead. A reader is a
/// replica of <see cref="TopologyView.Primary"/>. So is a voter to those that <see cref="Steering.ClientRoles"/> sends to the leader.
/// </summary>
internal static class RoleReplies
{
    /// <summary>Null on a voter.</summary>
    public static NodeView? OwnReader(RespServices services) =>
        services.Topology.Current.Find(services.NodeId) is { IsReader: true } own ? own : null;

    /// <summary>For cluster.resp.readonly: no client reads stale data after its own write, and no journal recovers from it.</summary>
    public static string? RefusalOfWrite(CommandRouter router, CommandSpec spec)
    {
        var session = router.Session;
        if (session.IsReadOnlyUnasked && !router.Services.Sessions.BeginReadOnly) session.ReadOnly = session.IsReadOnlyUnasked = false;
        bool isJournal = spec.Group == CommandGroup.Journal;
        if (!session.ReadOnly || !(isJournal || spec.HasAny(CommandTraits.Write))) return null;
        if (!isJournal && OwnReader(router.Services) is not null)
            return "READONLY You can't write against a read only replica. Send READWRITE first"
                + (spec.Group == CommandGroup.Scripting ? ", or use the command that ends in _RO" : "");
        if (session.IsReadOnlyUnasked) session.ReadOnly = session.IsReadOnlyUnasked = false;
        return null;
    }

    /// <summary>The sum of the LSNs that a node has applied.</summary>
    public static long OffsetOf(TopologyView view, NodeView node) => view.ReplicasOn(node.Id).Sum(replica => replica.AppliedLsn);

    public static void Role(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var view = router.Services.Topology.Current;
        long offset = router.Services.Statistics.Data.Sum(static cell => cell.CommitLsn);
        if (AsReplica(router) is { } own)
        {
            var (host, port) = PrimaryOf(view);
            output.ArrayHeader(5);
            output.Bulk("slave"u8);
            output.Bulk(host);
            output.Integer(port);
            output.Bulk(view.Primary is null ? "connect" : IsInService(view, own) ? "connected" : "sync");
            output.Integer(offset);
            return;
        }

        NodeView[] readers = [.. view.Readers.Where(view.IsInService)];
        output.ArrayHeader(3);
        output.Bulk("master"u8);
        output.Integer(offset);
        output.ArrayHeader(readers.Length);
        foreach (var reader in readers)
        {
            var (host, port) = HostAndPort.Parse(reader.Resp);
            output.ArrayHeader(3);
            output.Bulk(host);
            output.Bulk(port);
            output.Bulk($"{OffsetOf(view, reader)}");
        }
    }

    /// <summary>The first lines of the section on replication.</summary>
    public static void Info(CommandRouter router, Action<string, object> line)
    {
        var (services, view) = (router.Services, router.Services.Topology.Current);
        if (AsReplica(router) is not { } own)
        {
            line("role", "master");
            foreach (var (index, reader) in view.Readers.Where(view.IsInService).Index())
            {
                var (ip, listening) = HostAndPort.Parse(reader.Resp);
                line($"slave{index}", $"ip={ip},port={listening},state=online,offset={OffsetOf(view, reader)},lag=0");
            }

            return;
        }

        var (host, port) = PrimaryOf(view);
        line("role", "slave");
        line("master_host", host);
        line("master_port", port);
        line("master_link_status", view.Primary is not null && IsInService(view, own) ? "up" : "down");
        line("master_sync_in_progress", view.Primary is not null && !IsInService(view, own) ? 1 : 0);
        line("slave_repl_offset", OffsetOf(view, own));
        line("slave_priority", 0);
        line("slave_read_only", services.Sessions.BeginReadOnly ? 1 : 0);
    }

    /// <summary>A replica always names a primary. Any voter will do while there is no leader.</summary>
    public static HostAndPort PrimaryOf(TopologyView view) =>
        HostAndPort.Parse((view.Primary ?? view.Nodes.First(static node => !node.IsReader)).Resp);

    /// <summary>A voter forwards what its own copies cannot serve.</summary>
    private static bool IsInService(TopologyView view, NodeView node) => !node.IsReader || view.IsInService(node);

    /// <summary>This node, if the client is to take it for a replica.</summary>
    private static NodeView? AsReplica(CommandRouter router) => router.Services.Roles?.TellsReplica(router.Session) == true
        ? router.Services.Topology.Current.Find(router.Services.NodeId)
        : OwnReader(router.Services);
}
