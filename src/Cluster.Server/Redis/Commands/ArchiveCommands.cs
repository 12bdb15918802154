using Cluster.Commands.Protocol;
using Cluster.Server.Backend;
using Cluster.Server.Http.Documents;
using Cluster.Shards.Batches;
using Cluster.Shards.Contracts;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// CLUSTER ARCHIVE STATUS describes the shards that this node leads. SNAPSHOT orders a snapshot of all shards. ADVANCE asks all nodes to
/// archive up to the present soon, so that a restore to this moment need not wait long for idle shards.
/// </summary>
internal static class ArchiveCommands
{
    /// <summary>Well below the time after which clients give up.</summary>
    private static readonly TimeSpan OrderPatience = TimeSpan.FromSeconds(2);

    private static ReadOnlySpan<byte> Unconfirmed =>
        "-UNKNOWN the meta shard has not confirmed the order, so only the shards that this node leads are sure to get a snapshot. "u8
        + "`cluster archive snapshot` reaches every node\r\n"u8;

    public static void Archive(CommandRouter router, CommandArguments arguments)
    {
        if (router.Backend is not { } backend)
        {
            router.Fail(router.Services.Loading);
        }
        else if (arguments.Count == 3 && arguments.Is(2, "STATUS"u8))
        {
            int from = router.Round.Plan.LocalLength;
            var output = router.Round.Plan.BeginLocal();
            output.Text(ArchiveText.Write(backend.Archive));
            output.Flush();
            router.Round.Plan.EndLocal(from);
        }
        else if (arguments.Count != 3 || !(arguments.Is(2, "SNAPSHOT"u8) || arguments.Is(2, "ADVANCE"u8)))
        {
            router.Fail("ERR expected CLUSTER ARCHIVE STATUS, CLUSTER ARCHIVE SNAPSHOT or CLUSTER ARCHIVE ADVANCE");
        }
        else if (backend.Archive is not { } archive)
        {
            router.Fail("ERR archiving is off: set cluster.archive.url on all nodes");
        }
        else if (arguments.Is(2, "ADVANCE"u8))
        {
            archive.Advance();
            router.Ok();
        }
        else
        {
            // This node's shards need no meta shard. A snapshot from before the order would be taken twice.
            router.Round.EndWithReplyOf(async () =>
            {
                bool isStored = await TryStoreOrderAsync(backend, OrderPatience).ConfigureAwait(false);
                archive.WantSnapshots();
                return (isStored ? "+OK\r\n"u8 : Unconfirmed).ToArray();
            });
        }
    }

    /// <summary>A stored order for snapshots outlasts the present leaders. After false it may still be stored.</summary>
    public static async Task<bool> TryStoreOrderAsync(RespBackend backend, TimeSpan patience)
    {
        var batch = CommandBatch.Rent();
        AdminRequest.AddTo(batch, AdminOperation.Snapshot, Guid.Empty, 0);
        var sending = new SlotClient(backend.Router).Submit(ShardId.Meta, batch);
        await ((Task)sending).WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return sending.IsCompleted && (await sending.ConfigureAwait(false)).Error is null;
    }
}
