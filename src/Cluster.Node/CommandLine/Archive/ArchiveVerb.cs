using System.CommandLine;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>`archive …`: the archive verbs. Only `status` and `snapshot` need a running node.</summary>
internal static class ArchiveVerb
{
    public static Command Create() => new("archive", "Looks into an archive, verifies it, and restores from it.")
    {
        ArchiveListVerb.Create(),
        ArchiveVerifyVerb.Create(),
        ArchiveFindVerb.Create(),
        ArchiveRestoreVerb.Create(),
        ArchiveFollowVerb.Create(),
        ArchiveFollowVerb.CreateOpen(),
        ArchiveStatusVerb.Create(),
        ArchiveStatusVerb.CreateSnapshot(),
        ArchiveRetentionVerb.Create(),
    };
}
