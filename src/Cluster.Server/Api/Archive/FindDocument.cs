using System.Runtime.InteropServices;

namespace Cluster.Server.Api.Archive;

/// <summary>The output of `archive find --json`. Times are µs since 1970, and the lists begin with the oldest.</summary>
/// <param name="Commits">They have their own list, so that `changes` of a bucket has only what ended data.</param>
/// <param name="Undo">The span of the last mistake.</param>
internal sealed record FindDocument(
    string[] NotSearched, FindDocument.ChangeRow[] Changes, FindDocument.ChangeRow[] Commits, long? RestoreTime = null,
    FindDocument.UndoSpan? Undo = null, string? IfUncertain = null)
{
    public sealed record UndoSpan(long Since, long Until);

    public sealed record ChangeRow(
        long Time, [Optional] long? Earliest, int Shard, long Lsn, string Change, string Text, long Until, bool IsRestorable,
        string? Type = null, long? ValueBytes = null, long? ExpiresAt = null, string? Actor = null);
}
