using System.Globalization;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Settings;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLUSTER: the map of slots, shards and nodes in the form that Redis clients read.</summary>
internal static class ClusterCommands
{
    public static void Cluster(CommandRouter router, CommandArguments arguments)
    {
        if (ClusterAdministration.TryExecute(router, arguments) || ShardWideCommands.TryKeysInSlot(router, arguments)) return;
        if (arguments.Is(1, "SESSION"u8))
        {
            ClusterSession.Session(router, arguments);
            return;
        }

        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        if (router.Services.Identity == Identity.Standalone && RevealsCluster(arguments))
            output.Error("ERR This instance has cluster support disabled"u8);
        else if (arguments.Is(1, "KEYSLOT"u8) && arguments.Count == 3) output.Integer(HashSlot.Of(arguments[2]));
        else if (arguments.Is(1, "MYID"u8) && arguments.Count == 2) output.Bulk(NodeIdText(router.Services.NodeId));
        else if (arguments.Is(1, "HISTORY"u8) && arguments.Count == 2) History(ref output, router);
        else if (arguments.Is(1, "INFO"u8) && arguments.Count == 2) output.Text(Info(router.Services));
        else if (arguments.Is(1, "NODES"u8) && arguments.Count == 2) Nodes(ref output, router);
        else if (arguments.Is(1, "SCOPE"u8)) Scope(ref output, router.Session, arguments);
        else if (arguments.Is(1, "SLOTS"u8) && arguments.Count == 2) Slots(ref output, router.Services.Topology.Current);
        else if (arguments.Is(1, "SHARDS"u8) && arguments.Count == 2) ShardsReply.Write(ref output, router.Services.Topology.Current);
        else Subcommands.HelpOrRefuse(ref output, "cluster", arguments);
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }

    /// <summary>Redis node ids have 40 hexadecimal digits, and some clients check the length.</summary>
    public static string NodeIdText(Guid node) => node.ToString("N") + "00000000";

    public static int ShardsLed(RespServices services)
    {
        int led = 0;
        foreach (var shard in services.Topology.Current.Serving)
            if (shard.Leader == services.NodeId) led++;
        return led;
    }

    /// <summary>Client libraries switch to their cluster mode if one of these succeeds.</summary>
    private static bool RevealsCluster(CommandArguments arguments) =>
        arguments.Is(1, "NODES"u8) || arguments.Is(1, "SLOTS"u8) || arguments.Is(1, "SHARDS"u8) || arguments.Is(1, "INFO"u8);

    private static void History(ref RespOutput output, CommandRouter router)
    {
        if (router.Backend?.Changes is { } feed) output.Bulk(Convert.ToHexStringLower(feed.Elements.Lineage.Digest()));
        else output.Error("LOADING this node does not know its cluster yet"u8);
    }

    /// <summary>CLUSTER SCOPE [NODE | CLUSTER]</summary>
    private static void Scope(ref RespOutput output, ClientSession session, CommandArguments arguments)
    {
        if (arguments.Count == 2) output.Bulk(session.HasNodeScope ? "node"u8 : "cluster"u8);
        else if (arguments.Count == 3 && (arguments.Is(2, "NODE"u8) || arguments.Is(2, "CLUSTER"u8)))
        {
            session.Scope = arguments.Is(2, "NODE"u8) ? KeyScope.Node : KeyScope.Cluster;
            output.Ok();
        }
        else output.Error("ERR expected CLUSTER SCOPE, CLUSTER SCOPE NODE or CLUSTER SCOPE CLUSTER"u8);
    }

    private static void Nodes(ref RespOutput output, CommandRouter router)
    {
        router.Session.BeganWithNodes |= !router.Session.HasUsedShards;
        router.Session.MapSeenAt = Environment.TickCount64;
        output.Text(Nodes(router.Services));
    }

    /// <summary>
    /// Per shard with a leader: [first slot, last slot, leader, replicas …], a node being [host, port, id]. Clients keep one role for a
    /// node, so a node that leads any shard is never listed as a replica.
    /// </summary>
    private static void Slots(ref RespOutput output, TopologyView topology)
    {
        var ranges = Ranges(topology);
        output.ArrayHeader(ranges.Count(range => Leader(topology, range.Shard) is not null));
        var leaders = ranges.Select(range => range.Shard.Leader).ToHashSet();
        foreach (var (shard, first, last) in ranges)
        {
            if (Leader(topology, shard) is not { } leader) continue;
            var others = new List<NodeView>();
            foreach (var replica in shard.Replicas)
                if (!leaders.Contains(replica.Node) && replica.State is ShardState.Replicating or ShardState.Leading
                    && topology.Find(replica.Node) is { Status: NodeStatus.Up } node) others.Add(node);
            output.ArrayHeader(3 + others.Count);
            output.Integer(first);
            output.Integer(last);
            Node(ref output, leader);
            foreach (var other in others) Node(ref output, other);
        }
    }

    private static void Node(ref RespOutput output, NodeView node)
    {
        var (host, port) = HostAndPort.Parse(node.Resp);
        output.ArrayHeader(3);
        output.Bulk(host);
        output.Integer(port);
        output.Bulk(NodeIdText(node.Id));
    }

    /// <summary>
    /// id ip:port@cport flags primary ping pong epoch link slots: every voter is a primary of the shards that it leads. The format gives
    /// a replica one primary, so a reader names the leader of the first shard that it follows.
    /// </summary>
    private static string Nodes(RespServices services)
    {
        var topology = services.Topology.Current;
        var (text, ranges) = (new StringBuilder(), Ranges(topology));
        foreach (var node in topology.Nodes)
        {
            bool gone = node.Status is NodeStatus.Unreachable or NodeStatus.Down;
            // A voter that is becoming a reader may still lead.
            bool follows = node.IsReader && !ranges.Exists(range => range.Shard.Leader == node.Id);
            string flags = (node.Id == services.NodeId ? "myself," : "") + (follows ? "slave" : "master") + (gone ? ",fail" : "");
            var followed = ranges.Where(range => follows && range.Shard.Replicas.Any(replica => replica.Node == node.Id));
            string primary = followed.Select(range => range.Shard.Leader).FirstOrDefault() is { } leader ? NodeIdText(leader) : "-";
            int bus = HostAndPort.Parse(node.Remote.Split('@')[^1]).Port;
            text.Append(CultureInfo.InvariantCulture,
                $"{NodeIdText(node.Id)} {node.Resp}@{bus} {flags} {primary} 0 0 {topology.Epoch} {(gone ? "disconnected" : "connected")}");
            foreach (var (shard, first, last) in ranges)
                if (shard.Leader == node.Id) text.Append(CultureInfo.InvariantCulture, $" {first}-{last}");
            text.Append('\n');
        }

        return text.ToString();
    }

    private static string Info(RespServices services)
    {
        var topology = services.Topology.Current;
        int served = 0;
        var leaders = new HashSet<Guid>();
        foreach (var (shard, first, last) in Ranges(topology))
        {
            if (Leader(topology, shard) is not { } leader) continue;
            leaders.Add(leader.Id);
            served += last - first + 1;
        }

        int assigned = topology.Shards.IsEmpty ? 0 : HashSlot.Count;
        string state = served == HashSlot.Count ? "ok" : "fail";
        return string.Create(CultureInfo.InvariantCulture,
            $"cluster_enabled:1\r\ncluster_state:{state}\r\ncluster_slots_assigned:{assigned}\r\n" +
            $"cluster_slots_ok:{served}\r\ncluster_slots_pfail:0\r\n" +
            $"cluster_slots_fail:{assigned - served}\r\ncluster_known_nodes:{topology.Nodes.Length}\r\ncluster_size:{leaders.Count}\r\n" +
            $"cluster_current_epoch:{topology.Epoch}\r\ncluster_my_epoch:{topology.Epoch}\r\n");
    }

    /// <summary>Cluster clients know one map, so they get that of database 0. Nodes forward the commands of the other databases.</summary>
    private static List<(ShardView Shard, int First, int Last)> Ranges(TopologyView topology) =>
    [
        .. from shard in topology.Serving
        let slots = topology.KeysOf(shard).SlotsOf(0)
        where slots.First <= slots.Last
        orderby slots.First
        select (shard, slots.First, slots.Last),
    ];

    private static NodeView? Leader(TopologyView topology, ShardView shard) => shard.Leader is { } leader ? topology.Find(leader) : null;
}
