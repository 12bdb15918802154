using Cluster.Node.Verbs.Archive;
using Cluster.Server.Api.Verbs;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>What an undo does with an item that the mistake has touched.</summary>
internal enum UndoEffect
{
    /// <summary>The mistake removed it, and it returns.</summary>
    Restored,

    /// <summary>The mistake changed it, and it gets its earlier value.</summary>
    Reverted,

    /// <summary>The mistake added it, and it goes.</summary>
    Removed,

    /// <summary>It is as before the mistake already, for example after an interrupted undo.</summary>
    Unchanged,

    /// <summary>Its earlier time to live has ended, so it does not return.</summary>
    Expired,

    /// <summary>It was written after the mistake, or cannot be taken back for another reason. It stays as it is.</summary>
    Conflict,
}

/// <summary>
/// One run of `archive undo`, as all kinds of data see it. The mistake is the difference between two moments of the archive.
/// Invariant: an item is written only on the condition that it is still as the mistake left it, and not at all if it was written after the
/// mistake. So each item is always either untouched or as before the mistake, and a run can be killed and repeated.
/// </summary>
/// <param name="Before">The microsecond before the mistake.</param>
/// <param name="After">The last microsecond of the mistake.</param>
/// <param name="Present">A moment after the command has begun. Writes up to it are later writes, whatever their values.</param>
/// <param name="Address">The running cluster, as the user has typed it.</param>
internal sealed record UndoJob(
    ArchivedMoment Before, ArchivedMoment After, ArchivedMoment Present, string Address, bool IsDryRun, Listing<UndoEffect> Listing)
{
    /// <summary>The conflicts of the preview that the user has confirmed. They stay, even if their obstacles have gone.</summary>
    public ConflictSet Kept { get; init; } = new();

    /// <summary>The reason for a conflict if the item is one of <see cref="Kept"/>, or null.</summary>
    public string? WhyKeep(string item) => Kept.Contains(item) ? "it was a conflict in the preview, so preview it again" : null;

    /// <summary>In a real run, call it after the write, when the effect is known.</summary>
    /// <param name="item">Its kind and name, such as `key user:7`.</param>
    /// <param name="count">More than one if the line stands for a range.</param>
    public void Note(UndoEffect effect, string item, string? reason = null, long count = 1)
    {
        Listing.Count(effect, count);
        if (IsDryRun || effect == UndoEffect.Conflict) Listing.Show(effect, item, reason);
    }

    /// <summary>Prints the totals, and returns the exit code: 1 if there are conflicts, or if nothing was found.</summary>
    public int Finish()
    {
        if (Listing.IsEmpty)
        {
            Listing.Say("nothing found: the span has not changed that data. "
                + "Check the name, and get the times from `cluster archive find --from URL`", isLast: true);
            return ExitCode.Failed;
        }

        bool hasConflicts = Listing[UndoEffect.Conflict] > 0;
        string remark = IsDryRun ? "; nothing was changed" : hasConflicts ? $"; each conflict stays as it is now. {CopyAdvice}" : "";
        Listing.Say(Listing.Totals() + remark, isLast: true);
        return hasConflicts ? ExitCode.Failed : ExitCode.Ok;
    }

    private string CopyAdvice => $"For a copy of the earlier data, run `cluster archive restore --time {Before.Request} --as NAME …`";
}
