using Cluster.Server.Http.Documents;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLUSTER ARCHIVE STATUS, for the shards that this node leads, and CLUSTER ARCHIVE SNAPSHOT, for all.</summary>
internal static class ArchiveCommands
{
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
        else if (arguments.Count != 3 || !arguments.Is(2, "SNAPSHOT"u8))
        {
            router.Fail("ERR expected CLUSTER ARCHIVE STATUS or CLUSTER ARCHIVE SNAPSHOT");
        }
        else if (backend.Archive is not { } archive)
        {
            router.Fail("ERR archiving is off: set cluster.archive.url on all nodes");
        }
        else
        {
            // The stored order outlasts a change of leader. This node's shards do not wait for the meta shard.
            archive.WantSnapshots();
            bool isStored = router.Services.Topology.Features.Allows(Feature.SnapshotOrders);
            if (isStored) TopologyCommands.Give(router, AdminOperation.Snapshot, Guid.Empty, 0);
            else router.Ok();
        }
    }
}
