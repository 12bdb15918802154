using System.CommandLine;
using System.Globalization;
using Cluster.Storage.Archive.Layout;
using Cluster.Storage.Archive.Retention;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>`archive retention --from URL --keep-for DAYS [--dry-run]`: applies the retention that nodes apply automatically.</summary>
internal static class ArchiveRetentionVerb
{
    public static Command Create()
    {
        var source = new ArchiveSource();
        var days = new Option<double>("--keep-for") { Description = "Every moment of so many days can still be restored.", HelpName = "DAYS", Required = true };
        var snapshots = new Option<int>("--keep-snapshots") { Description = "So many snapshots of each shard stay in any case.", HelpName = "N", DefaultValueFactory = _ => 2 };
        var dryRun = new Option<bool>("--dry-run") { Description = "Says what would be deleted, and deletes nothing." };
        var json = SharedOptions.Json();
        var command = new Command("retention", "Deletes what only older moments need. A chain that a snapshot which stays needs is never touched.") { days, snapshots, dryRun, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) => source.RunAsync(parsed, "what was deleted until then is gone, the rest is whole", cancellation, async (archive, token) =>
        {
            var policy = new RetentionPolicy { KeepFor = TimeSpan.FromDays(Math.Clamp(parsed.GetValue(days), 0, 36500)), SnapshotsMin = Math.Max(1, parsed.GetValue(snapshots)) };
            bool only = parsed.GetValue(dryRun);
            RetentionPlan plan;
            if (only)
            {
                plan = await new ArchiveClearing(archive.Store, archive.Root, archive.Retries).PlanAsync(policy, token).ConfigureAwait(false);
            }
            else
            {
                var store = await archive.Address.OpenAsync(archive.Retries, token).ConfigureAwait(false);
                await using (store.ConfigureAwait(false)) plan = await new ArchiveClearing(store, archive.Root, archive.Retries).RunAsync(policy, token).ConfigureAwait(false);
            }

            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(Json(plan, only));
            else Write(plan, only, output);
            return ExitCode.Ok;
        }));
        return command;
    }

    private static void Write(RetentionPlan plan, bool dryRun, TextWriter output)
    {
        foreach (var value in plan.Deletions) output.WriteLine($"{(dryRun ? "would delete" : "deleted")} {value.Name}");
        foreach (var root in plan.Generations) output.WriteLine($"{(dryRun ? "would delete" : "deleted")} generation {root.Generation}");
        foreach (var shard in plan.Shards)
            output.WriteLine(shard.Oldest is { } oldest
                ? $"{ArchiveNames.Shard(shard.Shard)}: {shard.Snapshots} snapshots stay, the oldest at record {oldest.Ranges[0].Last}"
                : $"{ArchiveNames.Shard(shard.Shard)}: everything stays: no snapshot is old enough that everything newer follows it");
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{plan.Deletions.Count} objects, {plan.Bytes >> 20} MiB"));
    }

    private static string Json(RetentionPlan plan, bool dryRun) => JsonOutput.Write(writer =>
    {
        writer.WriteBoolean("dryRun", dryRun);
        writer.WriteNumber("bytes", plan.Bytes);
        writer.WriteStartArray("deletedGenerations");
        foreach (var root in plan.Generations) writer.WriteNumberValue(root.Generation);
        writer.WriteEndArray();
        writer.WriteStartArray("deleted");
        foreach (var value in plan.Deletions) writer.WriteStringValue(value.Name);
        writer.WriteEndArray();
    });
}
