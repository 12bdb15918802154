using System.Globalization;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;

namespace Cluster.Node.Verbs.Archive;

/// <summary>Formats a restore plan as text.</summary>
internal static class RestorePlanText
{
    public static string Of(RestoreRequest request, RestorePlan plan, IReadOnlyList<ArchiveFinding> damage)
    {
        var text = new StringWriter { NewLine = "\n" };
        foreach (var finding in damage) text.WriteLine($"DAMAGE: {finding.Name}: {finding.Text}; the plan does not use it");
        foreach (var hole in plan.Holes)
            text.WriteLine($"MISSING: records {hole.First} to {hole.Last} of "
                + $"{ArchiveNames.Shard(hole.Shard)}{(hole.Gap is { } gap ? $" ({gap.Reason})" : "")}");
        foreach (var lacking in plan.Lacking.Concat(plan.Approximations)) text.WriteLine(Of(lacking));
        foreach (var problem in plan.Problems) text.WriteLine(problem.Text);
        WriteWindows(plan.Windows, text);
        if (!plan.IsPossible)
        {
            text.Write($"{request}: NOT POSSIBLE");
            return text.ToString();
        }

        text.WriteLine($"{"shard",-10} {"last record",-12} {"of",-28} begins with");
        foreach (var shard in plan.Shards)
        {
            string moment = shard.ThroughTime is > 0 and var time ? RestorePlanner.Moment(time) : "-";
            text.WriteLine($"{ArchiveNames.Shard(shard.Shard),-10} {shard.Through,-12} {moment,-28} "
                + $"{shard.Start.Start?.Name ?? "the first record"}, then {shard.Steps.Count} objects");
        }

        text.Write(string.Create(CultureInfo.InvariantCulture,
            $"{request}: possible{(plan.Lacking.Count > 0 ? " without the missing records (--accept-gap)" : "")}; "
            + $"reads {plan.StoredBytes >> 20} MiB, writes about {plan.PlainBytes >> 20} MiB"));
        return text.ToString();
    }

    public static string Of(ArchiveFinding lacking) =>
        $"{(lacking.Kind == ArchiveFindingKind.UncertainTime ? "UNCERTAIN" : "LACKING")}: {lacking.Name}: {lacking.Text}";

    public static void WriteWindows(IReadOnlyList<RestoreRange> windows, TextWriter to)
    {
        if (windows.Count == 0) to.WriteLine("there is no moment that all shards can be restored to");
        foreach (var window in windows)
        {
            string span = $"from {RestorePlanner.Moment(window.From)} through {RestorePlanner.Moment(window.Through)}";
            to.WriteLine($"all shards can be restored to any moment {span}");
        }
    }
}
