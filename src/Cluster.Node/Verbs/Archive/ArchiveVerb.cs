using System.CommandLine;
using Cluster.Node.Verbs.Finding;
using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive …`: the archive verbs. `status`, `snapshot`, `rekey`, `move` and those with `--into` need a running node.</summary>
internal static class ArchiveVerb
{
    public static Command Create() => new("archive", "Inspects, verifies, restores and changes archives.")
    {
        ArchiveListVerb.Create(),
        ArchiveVerifyVerb.Create(),
        ArchiveFindVerb.Create(),
        ArchiveRestoreVerb.Create(),
        ArchiveUndoVerb.Create(),
        ArchiveFollowVerb.Create(),
        ArchiveFollowVerb.CreateOpen(),
        ArchiveStatusVerb.Create(),
        ArchiveStatusVerb.CreateSnapshot(),
        ArchiveRetentionVerb.Create(),
        ArchiveRekeyVerb.Create(),
        ArchiveMoveVerb.Create(),
        ArchiveRemoveVerb.Create(),
    };
}
