using Cluster.Commands.Keys;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// SCAN cursor [MATCH pattern] [COUNT count] [TYPE type] iterates over committed keys, shard by shard. A key that exists throughout is
/// returned at least once, even across leader changes. CLUSTERSCAN is the same, whatever the scope of its client.
/// </summary>
internal static class ScanCommand
{
    public static void Scan(CommandRouter router, CommandArguments arguments)
    {
        if (router.Keys.TryCollect(WholeShardCommands.Scan, arguments)) return;
        var error = KeyScan.Parse(arguments, out var scan);
        var given = ScanCursor.Of(scan.Cursor, router.Map.Shards.Length);
        if (given.Shard >= router.Map.Shards.Length) error = KeyScan.InvalidCursor;
        if (!error.IsEmpty)
        {
            router.Fail(error);
            return;
        }

        var route = new ScanRoute(router, isClusterWide: arguments.Is(0, "CLUSTERSCAN"u8), scan.Slot);

        if (scan.IsUnknownType || (scan.Cursor == 0 && route.IsLeftToOthers))
        {
            router.Local("*2\r\n$1\r\n0\r\n*0\r\n"u8);
            return;
        }

        int pattern = scan.PatternAt;
        var (cursor, afterShard) = route.From(given);
        int batch = router.BatchFor(cursor.Shard, read: true);
        var only = pattern == 0 || arguments[pattern] is [(byte)'*'] ? default : arguments[pattern];
        router.Round.ArgumentBytes += only.Length;
        int index = router.Round.Batch(batch).Arguments.AddScan(cursor, scan.Count, only, scan.Type);
        router.Round.Plan.AddScan(
            batch, index, cursor.Scope, afterShard, new NameFilter(pattern > 0 && arguments[pattern].IsEmpty, scan.Slot));
    }
}
