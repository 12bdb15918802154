using System.Globalization;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Control.Status;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER DRAIN node [CANCEL|FORCE], REPLACE node, FORGET node, ROLE, ADDVOTER, REMOVEVOTER, REBALANCE, REPLICAS n and LEVEL RAISE.
/// Each replies once the topology change is committed. CLUSTER PLACEMENT and CLUSTER LEVEL show the progress.
/// </summary>
internal static class TopologyCommands
{
    public static bool TryExecute(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "DRAIN"u8)) Drain(router, arguments);
        else if (arguments.Is(1, "REPLACE"u8)) OfNode(router, arguments, AdminOperation.Replace);
        else if (arguments.Is(1, "FORGET"u8)) OfNode(router, arguments, AdminOperation.Forget);
        else if (arguments.Is(1, "ROLE"u8)) ChooseRole(router, arguments);
        else if (arguments.Is(1, "ADDVOTER"u8)) OfShard(router, arguments, AdminOperation.AddVoter);
        else if (arguments.Is(1, "REMOVEVOTER"u8)) OfShard(router, arguments, AdminOperation.RemoveVoter);
        else if (arguments.Is(1, "REBALANCE"u8)) Give(router, AdminOperation.Rebalance, Guid.Empty, 0);
        else if (arguments.Is(1, "REPLICAS"u8)) Replicas(router, arguments);
        else if (arguments.Is(1, "PLACEMENT"u8)) Placement(router, arguments);
        else if (arguments.Is(1, "LEVEL"u8)) Level(router, arguments);
        else if (arguments.Is(1, "IDENTITY"u8)) ChooseIdentity(router, arguments);
        else return false;
        return true;
    }

    /// <summary>Finds a node by name or by id, in CLUSTER NODES format or with dashes.</summary>
    private static NodeView? Find(TopologyView topology, string text)
    {
        foreach (var node in topology.Nodes)
        {
            if (node.Name == text || string.Equals(ClusterCommands.NodeIdText(node.Id), text, StringComparison.OrdinalIgnoreCase))
                return node;
            if (Guid.TryParse(text, out var id) && id == node.Id) return node;
        }

        return null;
    }

    private static void Drain(CommandRouter router, CommandArguments arguments)
    {
        bool cancels = arguments.Count == 4 && arguments.Is(3, "CANCEL"u8);
        bool forces = arguments.Count == 4 && arguments.Is(3, "FORCE"u8);
        bool keeps = !cancels && !forces;
        if (arguments.Count != 3 && !cancels && !forces)
            router.Fail("ERR expected CLUSTER DRAIN node, or CLUSTER DRAIN node CANCEL, or CLUSTER DRAIN node FORCE"u8);
        else if (TryFind(router, arguments.Text(2), out var node))
            Give(router, cancels ? AdminOperation.EndDrain : AdminOperation.Drain, node.Id, keeps ? AdminRules.KeepCopies : 0);
    }

    private static void OfNode(CommandRouter router, CommandArguments arguments, AdminOperation verb)
    {
        if (arguments.Count != 3) router.Fail($"ERR expected CLUSTER {arguments.Text(1).ToUpperInvariant()} node");
        else if (TryFind(router, arguments.Text(2), out var node)) Give(router, verb, node.Id, 0);
    }

    private static void OfShard(CommandRouter router, CommandArguments arguments, AdminOperation verb)
    {
        if (ClusterAdministration.TryShardAndNode(router, arguments, out int shard, out var node)) Give(router, verb, node.Id, shard);
    }

    private static void Replicas(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count == 3 && int.TryParse(arguments.Text(2), NumberStyles.None, CultureInfo.InvariantCulture, out int count))
            Give(router, AdminOperation.Replicas, Guid.Empty, count);
        else router.Fail("ERR expected CLUSTER REPLICAS count"u8);
    }

    private static void ChooseRole(CommandRouter router, CommandArguments arguments)
    {
        List<string> listed = [];
        for (int i = 4; i < arguments.Count; i++) listed.Add(arguments.Text(i));
        int? databases = arguments.Count == 4 && arguments.Is(3, "VOTER"u8) ? 0
            : arguments.Count >= 4 && arguments.Is(3, "READER"u8) ? Reader.DatabasesOf(listed) : null;
        if (databases is null) router.Fail("ERR expected CLUSTER ROLE node VOTER, or CLUSTER ROLE node READER [database 0 to 15 ...]"u8);
        else if (TryFind(router, arguments.Text(2), out var node)) Give(router, AdminOperation.Role, node.Id, databases.Value);
    }

    private static void ChooseIdentity(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count != 3 || !(arguments.Is(2, "STANDALONE"u8) || arguments.Is(2, "CLUSTER"u8)))
            router.Fail("ERR expected CLUSTER IDENTITY STANDALONE, or CLUSTER IDENTITY CLUSTER"u8);
        else Give(router, AdminOperation.Identity, Guid.Empty, arguments.Is(2, "STANDALONE"u8) ? 1 : 0);
    }

    public static bool TryFind(CommandRouter router, string text, out NodeView node)
    {
        node = Find(router.Services.Topology.Current, text)!;
        if (node is null) router.Fail($"ERR no node of the cluster has the name or id '{text}': CLUSTER PLACEMENT lists them");
        return node is not null;
    }

    private static void Give(CommandRouter router, AdminOperation verb, Guid node, int argument)
    {
        if (router.Backend is null)
        {
            router.Fail(router.Services.Loading);
            return;
        }

        int batch = router.Round.NewBatch(ShardId.Meta, readOnly: false, router.Session.Policy);
        router.Round.Plan.AddSingle(batch, AdminRequest.AddTo(router.Round.Batch(batch), verb, node, argument));
    }

    /// <summary>PLACEMENT [node]: one line per node, then a summary line. The key=value fields are meant for scripts.</summary>
    private static void Placement(CommandRouter router, CommandArguments arguments)
    {
        NodeView? only = null;
        if (arguments.Count > 2 && !TryFind(router, arguments.Text(2), out only)) return;
        var topology = router.Services.Topology.Current;
        var placement = topology.Placement;
        var text = new StringBuilder();
        foreach (var node in placement.Nodes)
        {
            if (only is not null && node.Node != only.Id) continue;
            string away = node.Away != 0
                ? DateTime.UnixEpoch.AddTicks(node.Away * TimeSpan.TicksPerMicrosecond)
                    .ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture)
                : node.IsHeard ? "here" : "unheard";
            text.Append(CultureInfo.InvariantCulture, $"node={topology.NameOf(node.Node)} duty={DutyName.Of(node.Duty)} "
                + $"replicas={node.Replicas} leaders={node.Leaders} silent-since={away}");
            if (topology.Find(node.Node)?.Reader is { } reader)
                text.Append(" role=reader databases=" + (Reader.TextOf(reader.Databases) ?? "all"));
            text.Append("\r\n");
        }

        text.Append(
            CultureInfo.InvariantCulture, $"moving={placement.Moving} leaderless={placement.Leaderless} epoch={topology.Epoch}\r\n");
        Answer(router, text);
    }

    /// <summary>
    /// LEVEL lists each node's supported levels and the cluster's level. LEVEL RAISE raises it to the highest that all support.
    /// </summary>
    private static void Level(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count == 3 && arguments.Is(2, "RAISE"u8))
        {
            Give(router, AdminOperation.RaiseLevel, Guid.Empty, 0);
            return;
        }

        if (arguments.Count != 2)
        {
            router.Fail("ERR expected CLUSTER LEVEL, or CLUSTER LEVEL RAISE"u8);
            return;
        }

        var topology = router.Services.Topology.Current;
        var text = new StringBuilder();
        foreach (var node in topology.Nodes)
            text.Append(
                CultureInfo.InvariantCulture,
                $"node={node.Name} {(node.Levels is { } levels ? $"lowest={levels.Lowest} highest={levels.Highest}" : "away")}\r\n");
        text.Append(CultureInfo.InvariantCulture, $"level={topology.Level} required={topology.RequiredLevel}\r\n");
        Answer(router, text);
    }

    public static void Answer(CommandRouter router, StringBuilder text)
    {
        int from = router.Round.Plan.LocalLength;
        var output = router.Round.Plan.BeginLocal();
        output.Text(text.ToString());
        output.Flush();
        router.Round.Plan.EndLocal(from);
    }
}
