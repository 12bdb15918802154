using System.CommandLine;
using System.Globalization;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Server.Api.Archive;
using Cluster.Storage.Records;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive list --from URL`: lists the restore points of an archive. Reads only the small objects.</summary>
internal static class ArchiveListVerb
{
    public static Command Create()
    {
        var source = new ArchiveArguments();
        var json = SharedOptions.Json();
        var command = new Command("list", "Lists an archive's restorable time ranges, snapshots and missing records.") { json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
            source.RunAsync(parsed, "nothing was changed", mayBeSeveral: !parsed.GetValue(json), cancellation, async (archive, token) =>
        {
            var points = await RestorePoints.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(ApiJson.Indented(PointsDocument.Of(points)));
            else Write(points, output);
            return ExitCode.Ok;
        }));
        return command;
    }

    private static void Write(RestorePoints points, TextWriter output)
    {
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"cluster {points.Root.Cluster} generation {points.Root.Generation}, "
            + $"{points.ShardCount?.ToString(CultureInfo.InvariantCulture) ?? "unknown number of"} shards, "
            + $"{points.StoredBytes >> 20} MiB"));
        RestorePlanText.WriteWindows(points.Windows, output);
        output.WriteLine();
        output.WriteLine($"{"shard",-10} {"records",-25} {"through",-28} snapshots");
        foreach (var shard in points.Shards)
        {
            string records = shard.Chains.FirstOrDefault(chain => chain.End == shard.Newest!.End) is { } longest
                ? string.Create(CultureInfo.InvariantCulture, $"{Lsn.Max(longest.StartMark.Lsn, Lsn.First)} to {longest.End}")
                : "none";
            string through = shard.Newest is { } last ? RestorePlanner.Moment(shard.Times.CompleteThrough(last.End)) : "-";
            output.WriteLine($"{ArchiveNames.Shard(shard.Shard),-10} {records,-25} {through,-28} "
                + $"{shard.Chains.Count(static chain => chain.Start is not null)}");
        }

        foreach (int move in points.History?.Moves ?? [])
        {
            output.WriteLine($"move {move}{(move > points.History!.Finished ? ", under way" : "")}: "
                + $"from shards {string.Join(", ", points.History.ParentsOf(move))} "
                + $"to {string.Join(", ", points.History.ChildrenOf(move))}");
        }

        foreach (var snapshot in points.Snapshots)
            output.WriteLine($"snapshot of {ArchiveNames.Shard(snapshot.Ranges[0].Shard)} at "
                + $"{RestorePlanner.Moment(snapshot.Ranges[0].LastTime)}, record {snapshot.Ranges[0].Last}, "
                + $"{snapshot.StoredBytes >> 10} KiB");
        foreach (var shard in points.Shards)
        {
            foreach (var span in shard.Times.Uncertain())
            {
                output.WriteLine($"UNCERTAIN: a wrong clock may have stamped records {span.First} to {span.Last} of "
                    + $"{ArchiveNames.Shard(shard.Shard)}: moments {(span.From > 0 ? $"from {RestorePlanner.Moment(span.From)} " : "")}"
                    + $"through {RestorePlanner.Moment(span.Through)} may need --if-uncertain");
            }
        }

        foreach (var hole in points.Shards.SelectMany(static shard => shard.Holes))
            output.WriteLine($"MISSING: records {hole.First} to {hole.Last} of {ArchiveNames.Shard(hole.Shard)}"
                + $"{(hole.Gap is { } gap ? $" ({gap.Reason})" : "")}");
    }
}
