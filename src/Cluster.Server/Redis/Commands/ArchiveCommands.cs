using Cluster.Server.Http.Documents;

namespace Cluster.Server.Redis.Commands;

/// <summary>CLUSTER ARCHIVE STATUS | SNAPSHOT, for the shards that this node leads. `cluster archive status` covers all nodes.</summary>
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
            archive.WantSnapshots();
            router.Ok();
        }
    }
}
