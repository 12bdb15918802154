using System.CommandLine;
using System.Globalization;
using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Server.Api.Archive;
using Cluster.Server.Redis.Shared;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Log;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// `archive restore --from URL --to DIR [--latest | --time T | --lsn SHARD:LSN [--only-shard]]`: creates the data folder of a new cluster's
/// first node.
/// </summary>
internal static class ArchiveRestoreVerb
{
    public static Command Create()
    {
        var source = new ArchiveArguments();
        var to = new Option<string?>("--to")
        {
            Description = "The data folder to create: new, empty, or left by an interrupted run of the same command.",
            HelpName = "DIR",
        };
        var latest = new Option<bool>("--latest") { Description = "Restores everything that is archived (the default)." };
        var time = new Option<string?>("--time")
        {
            Description = "Restores all shards to this time, to the microsecond: 2026-01-31T09:15:00.123456Z.",
            HelpName = "T",
        };
        var lsn = new Option<string?>("--lsn")
        {
            Description = "Restores one shard up to this record, and the others to that record's time.",
            HelpName = "SHARD:LSN",
        };
        var onlyShard = new Option<bool>("--only-shard") { Description = "With --lsn: the other shards stay empty." };
        var keepExpired = new Option<bool>("--keep-expired")
        {
            Description =
                "Removes the expiry from keys that were live at the restore point. Otherwise keys that have expired since are deleted, "
                + "but with --into they return with the time to live that they had.",
        };
        var acceptGap = new Option<bool>("--accept-gap")
        {
            Description = "With --latest: continues even if the newest archived records are lost, and lists them.",
        };
        var ifUncertain = new Option<string?>("--if-uncertain")
        {
            Description = "If writes near the restore point have wrong timestamps: exclude them, include them, or trust the timestamps.",
            HelpName = "earlier|later|stamped",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be restored and changes nothing; --to is optional." };
        var keys = new Option<string?>("--keys")
        {
            Description = "With --into: the keys to restore, as a SCAN MATCH pattern.",
            HelpName = "PATTERN",
        };
        var into = new Option<string?>("--into")
        {
            Description = $"Writes keys, a bucket or a journal to a running cluster, using the password in {AdminClient.PasswordVariable}. "
                + "--to is then a temporary folder.",
            HelpName = "HOST:PORT",
        };
        var missing = new Option<bool>("--only-missing") { Description = "With --into: does not overwrite existing keys or documents." };
        var database = SharedOptions.Database("With --into: the database of the keys. Default: all.");
        var json = SharedOptions.Json();
        var command = new Command("restore", "Restores an archive into a data folder for the first node of a new cluster.")
            { to, latest, time, lsn, onlyShard, keepExpired, acceptGap, ifUncertain, dryRun, keys, into, missing, database, json };
        var objects = new ObjectRestoreOptions();
        objects.AddTo(command);
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var request =
                RestoreRequestText.Parse(parsed.GetValue(latest), parsed.GetValue(time), parsed.GetValue(lsn), parsed.GetValue(onlyShard));
            request = request with { IfUncertain = RestoreRequestText.ParseChoice(parsed.GetValue(ifUncertain)) };
            string? folder = parsed.GetValue(to);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(dryRun))
            {
                return source.RestoreAsync(parsed, request, "nothing was changed", cancellation, async (archive, token) =>
                {
                    var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);
                    var planning = new RestorePlanSession(archive.Store, catalog, archive.Identities, archive.Retries);
                    var plan = await planning.PlanAsync(request, token).ConfigureAwait(false);
                    output.WriteLine(parsed.GetValue(json)
                        ? ApiJson.Indented(PlanDocument.Of(request, plan, planning.Damage))
                        : RestorePlanText.Of(request, plan, planning.Damage));
                    return plan.IsPossible && (plan.Lacking.Count == 0 || parsed.GetValue(acceptGap)) ? ExitCode.Ok : ExitCode.Failed;
                });
            }

            bool hasKeyOptions = parsed.GetValue(keys) is not null || parsed.GetValue(database) is not null || parsed.GetValue(keepExpired);
            if (objects.Choose(parsed, parsed.GetValue(into), folder, parsed.GetValue(missing), hasKeyOptions) is { } restore)
            {
                return source.RestoreAsync(parsed, request, "the same command goes on from here", cancellation, (archive, token) =>
                    restore(new(archive, request, parsed.InvocationConfiguration.Error) { AcceptGap = parsed.GetValue(acceptGap) }, token));
            }

            if (parsed.GetValue(into) is { } address)
            {
                string pattern = parsed.GetValue(keys) ?? throw new NodeRefusedException(
                    "--into requires --keys PATTERN, --bucket NAME or --journal NAME; '*' matches all keys");
                return source.RestoreAsync(
                    parsed, request, "the keys written so far remain", cancellation, async (archive, token) => await KeyRestore.RunAsync(
                    archive, request, pattern, await AdminClient.FindClientPortAsync(address, "--into", token).ConfigureAwait(false),
                    parsed.GetValue(missing), folder, parsed.GetValue(keepExpired), parsed.GetValue(acceptGap), output,
                    parsed.InvocationConfiguration.Error, token, parsed.GetValue(database)).ConfigureAwait(false));
            }

            if (parsed.GetValue(keys) is not null) throw new NodeRefusedException("--keys requires --into HOST:PORT");
            if (parsed.GetValue(database) is not null) throw new NodeRefusedException("--db requires --into: a folder gets all databases");
            if (folder is null) throw new NodeRefusedException("--to is missing: name a new folder, or add --dry-run");
            return source.RestoreAsync(parsed, request, "run the same command again to resume", cancellation, async (archive, token) =>
            {
                using var writers = new WriterPool();
                using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
                long began = TimeProvider.System.GetTimestamp();
                var report = await ArchiveRestore.RunAsync(
                    OptionsOf(archive, folder, writers, parsed.GetValue(keepExpired), parsed.GetValue(acceptGap),
                        progress) with { Waiting = parsed.InvocationConfiguration.Error.WriteLine }, request, token).ConfigureAwait(false);
                progress.Dispose();
                var took = TimeProvider.System.GetElapsedTime(began);
                bool isNewest = request.IsLatest && !source.NamesGeneration(parsed);
                string[] past = isNewest ? [] : await RestoredPast.FindAsync(archive, folder, token).ConfigureAwait(false);
                output.WriteLine(parsed.GetValue(json)
                    ? Json(request, report, past)
                    : Describe(request, report, past, Path.GetFullPath(folder), took));
                return ExitCode.Ok;
            });
        });
        return command;
    }

    internal static RestoreOptions OptionsOf(OpenArchive archive, string folder, WriterPool writers, bool keepExpired, bool acceptGap,
        ProgressLine progress) => new()
    {
        Store = archive.Store,
        Root = archive.Root,
        Folder = Path.GetFullPath(folder),
        Identity = new RestoredIdentity(FeatureRange.OfThisProcess()) { CarryOver = SharedDocument.ForRestoredCluster },
        FolderOf = ShardFolders.NameOf,
        HashSlots = ArchiveHosting.HashSlotsOf,
        Environment = StorageEnvironment.ForProcess(writers),
        Identities = archive.Identities,
        Retries = archive.Retries,
        KeepExpired = keepExpired,
        PersistFields = RestoredFields.Persist,
        AcceptGap = acceptGap,
        Progress = (done, total) => progress.Show("restore", done, total),
    };

    private static string Describe(RestoreRequest request, RestoreReport report, string[] past, string folder, TimeSpan took)
    {
        var text = new StringWriter { NewLine = "\n" };
        foreach (var lacking in report.Lacking) text.WriteLine(RestorePlanText.Of(lacking));
        foreach (var damage in report.Damage) text.WriteLine($"restored without {damage.Name}: {damage.Text}");
        text.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"restored {report.Shards.Count} shards to {request}: {report.StoredBytes >> 20} MiB of the archive in "
            + $"{took.TotalSeconds:F1} s"));
        foreach (string difference in past) text.WriteLine($"as of that moment: {difference}");
        text.WriteLine($"{folder} is the first node of a new cluster, {report.Cluster.Cluster}");
        text.Write(NextStep(folder));
        return text.ToString();
    }

    /// <summary>How to start it, and all that it lacks until the operator has acted.</summary>
    public static string NextStep(string folder)
    {
        var topology = StoredTopology.In(folder);
        var document = SharedDocument.Read(topology?.SharedConfig);
        var stored = document.Config ?? StoredSettings.None;
        List<string> lines = [$"start it with `cluster start --data {ShellWord.Of(folder)}`; nodes that join will replicate from it"];
        if (!stored.AreKept) return lines[0];
        if (!document.NeedsNoPassword)
            lines.Add("that is on loopback and without TLS. To serve the old clients, add `--listen HOST --authority keep`, "
                + "with your folder keep");
        lines.Add("it has no backup until you add `--archive URL`" + (topology?.RestoredFrom is { } old
            ? $". If that is the old one, and its cluster is gone for good, also add `-D 'cluster.archive.replaces=[\"{old}\"]'`"
            : ""));
        string policy = stored.Values.GetValueOrDefault(ReplicationSection.CommitPolicy.Key, "");
        if (policy.Split(' ') is ["ack-n" or "regions", _])
            lines.Add($"it REFUSES WRITES until its nodes meet the commit-policy '{policy}'. Add those, "
                + "or run `cluster config set commit-policy quorum --restart`");
        return string.Join('\n', lines);
    }

    private static string Json(RestoreRequest request, RestoreReport report, string[] past) => ApiJson.Indented(new
    {
        request = request.ToString(),
        cluster = report.Cluster.Cluster,
        node = report.Cluster.Node,
        bytes = report.StoredBytes,
        shards = report.Shards.Select(shard => new { shard = shard.Shard, lsn = shard.Last.Value }),
        lacking = PlanDocument.LinesOf(report.Lacking),
        damage = PlanDocument.LinesOf(report.Damage),
        past,
    });
}
