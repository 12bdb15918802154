using System.Globalization;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER STALENESS [key] returns how stale READONLY reads on this node are, for the key's shard or for all.
/// CLUSTER MAXSTALENESS [milliseconds | off] makes replicas that may lag further reject this connection's READONLY reads.
/// </summary>
internal static class StalenessCommands
{
    private const long MillisMax = 3_600_000;

    public static void Staleness(CommandRouter router, CommandArguments arguments)
    {
        if (router.Backend is null)
        {
            router.Fail(router.Services.Loading);
            return;
        }

        if (arguments.Count > 3)
        {
            router.Fail("ERR expected CLUSTER STALENESS [key]");
            return;
        }

        var round = router.Round;
        round.Plan.BeginParts();
        foreach (int shard in arguments.Count == 3 ? [router.ShardOf(arguments[2])] : router.Map.Serving)
        {
            int batch = round.NewBatch(shard, readOnly: true, router.Session.Policy);
            round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.Staleness));
        }

        round.Plan.EndJoined();
    }

    public static void Max(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count == 2)
        {
            int from = router.Round.Plan.LocalLength;
            var output = router.Round.Plan.BeginLocal();
            output.Integer((long)router.Session.MaxStaleness.TotalMilliseconds);
            output.Flush();
            router.Round.Plan.EndLocal(from);
            return;
        }

        long millis = 0;
        bool understood = arguments.Count == 3
            && (arguments.Is(2, "OFF"u8)
            || (long.TryParse(arguments[2], NumberStyles.None, CultureInfo.InvariantCulture, out millis) && millis <= MillisMax));
        if (!understood)
        {
            router.Fail("ERR expected CLUSTER MAXSTALENESS [milliseconds up to 3600000 | off]");
            return;
        }

        router.Session.MaxStaleness = TimeSpan.FromMilliseconds(millis);
        router.Round.Seal(); // the batches of a round have one bound
        router.Ok();
    }
}
