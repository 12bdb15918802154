using System.Globalization;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Server.Api.Archive;
using Cluster.Storage.Keys.Expiry;
using static Cluster.Archive.Restore.RestorePlanner;

namespace Cluster.Node.Verbs.Finding;

/// <summary>The output of `archive find`. Its text has only times that can be restored.</summary>
/// <param name="missing">A line for each part of the archive that could not be searched.</param>
internal sealed class FindReport(List<FoundChange> changes, List<string> missing, FindAdvice advice)
{
    /// <param name="notes">Gets the remarks and the undo. Scripts rely on an output of one line per change and then the restore.</param>
    public void Write(TextWriter output, TextWriter notes)
    {
        foreach (var change in changes)
        {
            var first = change.First;
            string text = change.Text;
            if (change.Until != first.Time && advice.CanRestore(change.Until)) text += $", until {Moment(change.Until)}";
            if (first.Earliest is not null) text += " (then or earlier: a wrong clock stamped it)";
            output.WriteLine($"{TimeOf(first.Time)}  {ArchiveNames.Shard(first.Shard)}  record {first.Lsn}  {text}");
        }

        foreach (string text in missing) output.WriteLine($"NOT SEARCHED: {text}");
        if (changes.Count > 0) WriteAdvice(output, notes);
        else if (missing.Count > 0) output.WriteLine("nothing found in the rest");
        else output.WriteLine("nothing found: the archived records contain no such change in that period");
    }

    public void WriteJson(TextWriter output) => output.WriteLine(ApiJson.Indented(new FindDocument(
        [.. missing],
        [.. changes.Where(change => change.Name != FoundChange.Commit).Select(RowOf)],
        [.. changes.Where(change => change.Name == FoundChange.Commit).Select(RowOf)],
        advice.Before?.Time,
        advice.Until is { } until ? new FindDocument.UndoSpan(advice.Since, until.Time) : null,
        advice.Before is { Choice: not IfUncertain.Refuse and var choice } ? choice.ToString().ToLowerInvariant() : null)));

    /// <summary>A change at a time that cannot be restored is placed by the nearest one that can.</summary>
    private string TimeOf(long time)
    {
        if (advice.CanRestore(time)) return Moment(time);
        if (advice.Windows.Count == 0) return "at no restorable time";
        var passed = advice.Windows.Where(window => window.Through < time).ToList();
        return passed is [.., var last] ? $"after {Moment(last.Through)}" : $"before {Moment(advice.Windows[0].From)}";
    }

    private void WriteAdvice(TextWriter output, TextWriter notes)
    {
        var last = advice.Mistake[^1];
        if (!ReferenceEquals(last, changes[^1]))
            notes.WriteLine($"the lines below are for record {last.First.Lsn}, the last drop or deletion; --since finds later changes");
        else if (advice.Mistake is [{ First.Kind: ArchivedChangeKind.Operations }, _, ..])
            notes.WriteLine($"the lines below count the last {advice.Mistake.Count} deletions as one change; check that with --dry-run");

        if (advice.Until is { } until)
        {
            string span = $"--since {Moment(advice.Since)} --until {Moment(until.Time)}{until.ChoiceOption}";
            notes.WriteLine($"to undo the last change and keep later writes: cluster archive undo {span} {advice.Data} …");
        }
        else notes.WriteLine($"the last change cannot be undone: {WhyNoUndo()}");

        if (advice.Before is not { } before)
        {
            notes.WriteLine("no moment before the last change can be restored: `cluster archive list` shows what the archive has");
            return;
        }

        if (advice.Since - 1 - before.Time is > 0 and var micros)
        {
            string seconds = (Math.Ceiling(micros / 1e3) / 1e3).ToString("0.###", CultureInfo.InvariantCulture);
            notes.WriteLine($"the latest moment that all shards reach is {seconds} s before it, so this restore lacks the writes since");
        }

        output.WriteLine(
            $"to restore the state before the last change: cluster archive restore --time {Moment(before.Time)}{before.ChoiceOption} …");
    }

    private string WhyNoUndo() => advice.Windows is [.., var newest] && newest.Through < advice.Mistake.Max(change => change.Until)
        ? "not all shards are archived that far. Search again once the cluster runs"
        : "the archive cannot restore the moments just before and after it with certainty";

    private FindDocument.ChangeRow RowOf(FoundChange found)
    {
        var change = found.First;
        return new(
            change.Time, change.Earliest, change.Shard, change.Lsn.Value, found.Name, found.Text, found.Until,
            advice.CanRestore(change.Time - 1) && advice.CanRestore(found.Until), change.Tag != 0 ? ChangeSearch.TypeOf(change) : null,
            change is { Tag: 0, Kind: ArchivedChangeKind.Set } ? change.ValueBytes : null,
            change.ExpiresAt != 0 ? HeldExpiry.Release(change.ExpiresAt) : null, found.Actor);
    }
}
