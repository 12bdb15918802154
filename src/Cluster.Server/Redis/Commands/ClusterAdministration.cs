using System.Globalization;
using Cluster.Commands.Protocol;
using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Topology;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER POLICY sets the connection's commit policy. CLUSTER TRANSFER moves a shard's leadership and is routed like a write.
/// </summary>
internal static class ClusterAdministration
{
    public static bool TryExecute(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Is(1, "POLICY"u8)) Policy(router, arguments);
        else if (arguments.Is(1, "TRANSFER"u8)) Transfer(router, arguments);
        else if (arguments.Is(1, "BOOKMARK"u8)) BookmarkCommands.Bookmark(router, arguments);
        else if (arguments.Is(1, "WAITBOOKMARK"u8)) BookmarkCommands.Wait(router, arguments);
        else if (arguments.Is(1, "STALENESS"u8)) StalenessCommands.Staleness(router, arguments);
        else if (arguments.Is(1, "MAXSTALENESS"u8)) StalenessCommands.Max(router, arguments);
        else if (arguments.Is(1, "REPLSLOT"u8)) ReplicationSlotCommands.Execute(router, arguments);
        else if (arguments.Is(1, "ARCHIVE"u8)) ArchiveCommands.Archive(router, arguments);
        else if (arguments.Is(1, "RESHARD"u8)) ReshardCommand.Execute(router, arguments);
        else return TopologyCommands.TryExecute(router, arguments);
        return true;
    }

    /// <summary>POLICY [local | ack-n N | quorum | all | regions N]</summary>
    private static void Policy(CommandRouter router, CommandArguments arguments)
    {
        var session = router.Session;
        if (arguments.Count == 2)
        {
            int from = router.Round.Plan.LocalLength;
            var output = router.Round.Plan.BeginLocal();
            output.Bulk(session.Policy.Or(router.Services.Options.DefaultPolicy).ToString());
            output.Flush();
            router.Round.Plan.EndLocal(from);
            return;
        }

        string text = arguments.Text(2).ToLowerInvariant();
        if (arguments.Count == 4) text += " " + arguments.Text(3);
        if (arguments.Count > 4 || !WritePolicy.TryParse(text, out var policy))
        {
            router.Fail($"ERR expected local, ack-n N, quorum, all or regions N (N from 1 to {WritePolicy.CountMax}), got '{text}'");
            return;
        }

        session.Policy = policy;
        router.Round.Seal(); // the batches of a round have one policy
        router.Ok();
    }

    /// <summary>Parses a shard number. Replies with an error and returns false if it is invalid.</summary>
    internal static bool TryShard(CommandRouter router, string text, out int shard)
    {
        shard = -1;
        if (router.Backend is not { } backend)
        {
            router.Fail(router.Services.Loading);
            return false;
        }

        var map = backend.Router.Map;
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out shard) || shard >= map.Shards.Length)
            router.Fail($"ERR expected a shard from 0 to {map.Shards.Length - 1}, got '{text}'");
        else if (!map.Runs(shard)) router.Fail(AdminRules.GoneText(shard));
        else return true;
        return false;
    }

    /// <summary>Parses a shard and a node. Replies with an error and returns false if they are invalid.</summary>
    internal static bool TryShardAndNode(CommandRouter router, CommandArguments arguments, out int shard, out NodeView node)
    {
        (shard, node) = (0, null!);
        if (arguments.Count != 4)
        {
            router.Fail($"ERR wrong number of arguments for 'cluster {arguments.Text(1).ToLowerInvariant()}': expected a shard and a node");
            return false;
        }

        return TryShard(router, arguments.Text(2), out shard) && TopologyCommands.TryFind(router, arguments.Text(3), out node);
    }

    private static void Transfer(CommandRouter router, CommandArguments arguments)
    {
        if (!TryShardAndNode(router, arguments, out int shard, out var node)) return;
        Span<byte> id = stackalloc byte[16];
        node.Id.TryWriteBytes(id, bigEndian: true, out _);
        int batch = router.Round.NewBatch(shard, readOnly: false, router.Session.Policy);
        router.Round.Plan.AddSingle(batch, router.Round.Batch(batch).Add(CommandKind.Transfer, id));
    }
}
