using System.CommandLine;
using System.Globalization;
using Cluster.Archive.Layout;
using Cluster.Archive.Retention;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive retention --from URL --keep-for DAYS [--dry-run]`: applies the retention that nodes apply automatically.</summary>
internal static class ArchiveRetentionVerb
{
    public static Command Create()
    {
        var source = new ArchiveArguments();
        var days = new Option<double>("--keep-for")
        {
            Description = "Number of days that must remain restorable.",
            HelpName = "DAYS",
            Required = true,
        };
        var snapshots = new Option<int>("--keep-snapshots")
        {
            Description = "Minimum number of snapshots to keep per shard.",
            HelpName = "N",
            DefaultValueFactory = _ => 2,
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be deleted and deletes nothing." };
        var json = SharedOptions.Json();
        var command = new Command("retention", "Deletes objects that only older restore points need. "
            + "Keeps every record that a retained snapshot needs.") { days, snapshots, dryRun, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) => source.RunAsync(parsed,
            "some objects may have been deleted, and the rest of the archive is intact", cancellation, async (archive, token) =>
        {
            if (parsed.GetValue(days) is not >= 0)
                throw new NodeRefusedException("--keep-for: expected a number of days, of 0 or more. Nothing was deleted");
            var policy = new RetentionPolicy
            {
                KeepFor = TimeSpan.FromDays(Math.Min(parsed.GetValue(days), 36500)),
                SnapshotsMin = Math.Max(1, parsed.GetValue(snapshots))
            };
            bool only = parsed.GetValue(dryRun);
            RetentionPlan plan;
            if (only)
            {
                plan = await new RetentionRunner(archive.Store, archive.Root, archive.Retries)
                    .PlanAsync(policy, token)
                    .ConfigureAwait(false);
            }
            else
            {
                var store = await archive.Address.OpenAsync(archive.Retries, token).ConfigureAwait(false);
                await using (store.ConfigureAwait(false)) plan = await new RetentionRunner(store, archive.Root, archive.Retries)
                    .RunAsync(policy, token)
                    .ConfigureAwait(false);
            }

            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(json)) output.WriteLine(Json(plan, archive.Root.Cluster, only));
            else Write(plan, archive.Root.Cluster, only, output);
            return ExitCode.Ok;
        }));
        return command;
    }

    private static void Write(RetentionPlan plan, Guid own, bool dryRun, TextWriter output)
    {
        foreach (var value in plan.Deletions) output.WriteLine($"{(dryRun ? "would delete" : "deleted")} {value.Name}");
        foreach (var root in plan.Generations)
            output.WriteLine($"{(dryRun ? "would delete" : "deleted")} generation {root.Generation}"
                + (root.Cluster == own ? "" : $" of the replaced cluster {root.Cluster}"));
        foreach (var shard in plan.Shards)
            output.WriteLine(shard.Oldest is { } oldest
                ? $"{ArchiveNames.Shard(shard.Shard)}: {shard.Snapshots} snapshots kept, the oldest at record {oldest.Ranges[0].Last}"
                : $"{ArchiveNames.Shard(shard.Shard)}: nothing to delete: no snapshot is old enough to cover the retention period");
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{plan.Deletions.Count} objects, {plan.Bytes >> 20} MiB"));
    }

    private static string Json(RetentionPlan plan, Guid own, bool dryRun) => ApiJson.Indented(new
    {
        dryRun,
        bytes = plan.Bytes,
        deletedGenerations = plan.Generations.Where(root => root.Cluster == own).Select(root => root.Generation),
        deletedClusters = plan.Generations.Select(root => root.Cluster).Except([own]),
        deleted = plan.Deletions.Select(value => value.Name),
    });
}
