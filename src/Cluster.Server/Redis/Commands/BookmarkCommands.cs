using System.Buffers.Binary;
using System.Globalization;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER BOOKMARK returns `shard:lsn:term,…`: a position after all of this connection's writes in each shard it wrote to.
/// CLUSTER WAITBOOKMARK bookmark [ms] waits until the local replicas reach it. READONLY reads then see those writes.
/// </summary>
internal static class BookmarkCommands
{
    private const long DefaultWaitMillis = 5_000;

    public static void Bookmark(CommandRouter router, CommandArguments arguments)
    {
        if (arguments.Count != 2) router.Fail("ERR wrong number of arguments for 'cluster bookmark'");
        else if (router.Backend is null) router.Fail(router.Services.Loading);
        else
        {
            var round = router.Round;
            round.Plan.BeginParts();
            foreach (int shard in router.Session.WrittenOf(router.Map))
            {
                if (!router.Map.Is(shard, ShardLife.Serving)) continue;
                int batch = round.NewBatch(shard, readOnly: false, router.Session.Policy);
                round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.Bookmark));
            }

            round.Plan.EndJoined();
        }
    }

    public static void Wait(CommandRouter router, CommandArguments arguments)
    {
        if (router.Backend is null)
        {
            router.Fail(router.Services.Loading);
            return;
        }

        long millis = DefaultWaitMillis;
        if (arguments.Count is not (3 or 4)
            || (arguments.Count == 4 && !long.TryParse(arguments[3], NumberStyles.None, CultureInfo.InvariantCulture, out millis))
            || millis > 3_600_000)
        {
            router.Fail("ERR expected CLUSTER WAITBOOKMARK bookmark [milliseconds up to 3600000]");
            return;
        }

        // Validate the whole bookmark before waiting for any part.
        for (var rest = arguments[2]; rest.Length > 0;)
        {
            bool isValid = TryTake(ref rest, out int shard, out _, out _) && shard < ShardMap.NumbersMax;
            if (isValid && shard < router.Map.Shards.Length) continue;
            router.Fail(isValid
                ? $"TRYAGAIN this node does not know shard {shard}: it has missed a move, or the bookmark is of another cluster"
                : "ERR expected a bookmark, shard:lsn:term,…, as returned by CLUSTER BOOKMARK");
            return;
        }

        var round = router.Round;
        round.Plan.BeginParts();
        Span<byte> place = stackalloc byte[24];
        BinaryPrimitives.WriteInt64LittleEndian(place[16..], millis * 1_000);
        for (var rest = arguments[2]; rest.Length > 0;)
        {
            TryTake(ref rest, out int shard, out long lsn, out long term);
            // A replica of a child serves no read before it has all records of its parents.
            if (!router.Map.Runs(shard)) continue;
            // This node does not know of the seal yet, and its replicas of the parents may not either.
            if (router.Map.Is(shard, ShardLife.Planned))
                foreach (int parent in router.Map.ParentsOf(shard)) router.Session.WaitsFor(parent, long.MaxValue);
            BinaryPrimitives.WriteInt64LittleEndian(place, lsn);
            BinaryPrimitives.WriteInt64LittleEndian(place[8..], term);
            router.Session.WaitsFor(shard, lsn);
            int batch = round.NewBatch(shard, readOnly: router.KnowsItsPlace(shard), router.Session.Policy);
            round.Plan.AddPart(batch, round.Batch(batch).Add(CommandKind.WaitBookmark, place));
        }

        round.Plan.EndAllOk();
        // Pipelined reads do not wait for the bookmark. A client must await the reply before a read that depends on it.
    }

    private static bool TryTake(ref ReadOnlySpan<byte> rest, out int shard, out long lsn, out long term)
    {
        int comma = rest.IndexOf((byte)',');
        var part = comma < 0 ? rest : rest[..comma];
        rest = comma < 0 ? default : rest[(comma + 1)..];
        (shard, lsn, term) = (0, 0, 0);
        int first = part.IndexOf((byte)':');
        int second = first < 0 ? -1 : part[(first + 1)..].IndexOf((byte)':') + first + 1;
        return second > first && first > 0
            && int.TryParse(part[..first], NumberStyles.None, CultureInfo.InvariantCulture, out shard)
            && long.TryParse(part[(first + 1)..second], NumberStyles.None, CultureInfo.InvariantCulture, out lsn)
            && long.TryParse(part[(second + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out term);
    }
}
