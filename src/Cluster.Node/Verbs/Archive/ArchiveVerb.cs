using System.CommandLine;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive …`: the archive verbs. Only `status` and `snapshot` need a running node.</summary>
internal static class ArchiveVerb
{
    public static Command Create() => new("archive", "Inspects, verifies and restores archives.")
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
