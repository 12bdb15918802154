using System.CommandLine;
using System.Globalization;
using Cluster.Archive.Restore;
using Cluster.Commands.Collections;
using Cluster.Node.Verbs.Buckets;
using Cluster.Node.Verbs.Journals;
using Cluster.Node.Verbs.Recovery;
using Cluster.Node.Verbs.RedisKeys;
using Cluster.Node.Verbs.Sqlite.Rows;
using Cluster.Server.Api.Archive;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Settings.Table;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Upkeep.Expiry;
using Cluster.Storage.Log;
using Cluster.Storage.Threading;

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
            Description = "Removes the expiry from keys that were live at the restore point. Otherwise what has expired stays deleted.",
        };
        var acceptGap = new Option<bool>("--accept-gap")
        {
            Description = "With --latest: continues even if the newest archived records are lost, and lists them.",
        };
        var ifUncertain = IfUncertainOption();
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be restored and changes nothing; --to is optional." };
        var into = new Option<string?>("--into")
        {
            Description = $"Writes the named data to a running cluster, using the password in {AdminClient.PasswordVariable}. "
                + "If any of it differs there, nothing is changed. --to is then a temporary folder.",
            HelpName = "HOST:PORT",
        };
        var missing = new Option<bool>("--only-missing") { Description = "With --into: keeps what differs, and lists it." };
        var replace = new Option<bool>("--replace") { Description = "With --into: overwrites what differs." };
        var newName = new Option<string?>("--as")
        {
            Description = "With --into: another name for the bucket, database or journal, or a prefix for the names of keys.",
            HelpName = "NAME",
        };
        var otherStore = new Option<string?>("--with")
        {
            Description = "The other store of an `archive move` that was not finished. Both are read as one archive.",
            HelpName = "URL",
        };
        var json = SharedOptions.Json();
        var command = new Command("restore", "Restores an archive into a data folder for a new cluster, or some data into a running one.")
            { to, latest, time, lsn, onlyShard, keepExpired, acceptGap, ifUncertain, dryRun, into, missing, replace, newName, json };
        var data = new DataOptions();
        data.AddTo(command);
        source.AddTo(command);
        command.Add(otherStore);
        command.SetAction((parsed, cancellation) =>
        {
            var request =
                RestoreRequestText.Parse(parsed.GetValue(latest), parsed.GetValue(time), parsed.GetValue(lsn), parsed.GetValue(onlyShard));
            request = request with { IfUncertain = RestoreRequestText.ParseChoice(parsed.GetValue(ifUncertain)) };
            string? folder = parsed.GetValue(to);
            var output = parsed.InvocationConfiguration.Output;
            var errors = parsed.InvocationConfiguration.Error;
            var named = data.Read(parsed);
            var moved = new MovedArchive(request, parsed.GetValue(otherStore), parsed.GetValue(acceptGap), errors);
            Task<int> RestoreAsync(string interrupted, Func<OpenArchive, CancellationToken, Task<int>> restore) => source.RestoreAsync(
                parsed, request, interrupted, cancellation, (archive, token) => moved.RestoreAsync(archive, restore, token));

            if (parsed.GetValue(keepExpired) && named is not (null or NamedData.Keys))
                throw new NodeRefusedException("--keep-expired is only for Redis keys");
            if (parsed.GetValue(into) is { } address)
            {
                if (named is null) throw new NodeRefusedException($"--into requires {DataOptions.Kinds}");
                var choice = ChoiceOf(parsed.GetValue(missing), parsed.GetValue(replace));
                var review = new RestoreReview(choice, parsed.GetValue(dryRun), new(output, parsed.GetValue(json)));
                return RestoreAsync("the same command goes on from here", async (archive, token) =>
                {
                    // Reading the archive may take hours, so the target is checked first.
                    await ArchiveUndoVerb.TimeAtAsync(address, token).ConfigureAwait(false);
                    var moment = new ArchivedMoment(archive, request, errors) { AcceptGap = parsed.GetValue(acceptGap), Scratch = folder };
                    var job = new RestoreJob(moment, address, parsed.GetValue(newName), review);
                    return await IntoAsync(job, named, parsed.GetValue(keepExpired), token).ConfigureAwait(false);
                });
            }

            if (parsed.GetValue(missing) || parsed.GetValue(replace) || parsed.GetValue(newName) is not null)
                throw new NodeRefusedException("--only-missing, --replace and --as require --into HOST:PORT");
            if (named is not (null or NamedData.Documents { Collection: null }))
                throw new NodeRefusedException("--keys, --collection, --sqlite and --journal require --into HOST:PORT");
            if (parsed.GetValue(dryRun))
            {
                return RestoreAsync("nothing was changed", async (archive, token) =>
                {
                    var planning = await archive.PlanningAsync(token).ConfigureAwait(false);
                    var plan = await planning.PlanAsync(request, token).ConfigureAwait(false);
                    output.WriteLine(parsed.GetValue(json)
                        ? ApiJson.Indented(PlanDocument.Of(request, plan, planning.Damage))
                        : RestorePlanText.Of(request, plan, planning.Damage));
                    return plan.IsPossible && (plan.Lacking.Count == 0 || parsed.GetValue(acceptGap)) ? ExitCode.Ok : ExitCode.Failed;
                });
            }

            if (named is NamedData.Documents { Bucket: var bucket })
            {
                if (folder is null) throw new NodeRefusedException("--bucket requires --into HOST:PORT, or --to FILE");
                return RestoreAsync("nothing was changed", (archive, token) =>
                {
                    var moment = new ArchivedMoment(archive, request, errors) { AcceptGap = parsed.GetValue(acceptGap) };
                    return BucketRestore.ToFileAsync(moment, bucket, folder, output, token);
                });
            }

            if (folder is null) throw new NodeRefusedException("--to is missing: name a new folder, or add --dry-run");
            return RestoreAsync("run the same command again to resume", async (archive, token) =>
            {
                using var writers = new WriterPool();
                using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
                bool isNewest = request.IsLatest && !source.NamesGeneration(parsed);
                var later = isNewest ? null : await RestoredPast.ReadAsync(archive, token).ConfigureAwait(false);
                long began = TimeProvider.System.GetTimestamp();
                var report = await ArchiveRestore.RunAsync(
                    OptionsOf(archive, folder, writers, parsed.GetValue(keepExpired), parsed.GetValue(acceptGap), progress, later?.Newest)
                        with { Waiting = parsed.InvocationConfiguration.Error.WriteLine }, request, token).ConfigureAwait(false);
                progress.Dispose();
                var took = TimeProvider.System.GetElapsedTime(began);
                string[] past = later?.LinesFor(folder) ?? [];
                output.WriteLine(parsed.GetValue(json)
                    ? Json(request, report, past)
                    : Describe(request, report, past, Path.GetFullPath(folder), took));
                return ExitCode.Ok;
            });
        });
        return command;
    }

    internal static Option<string?> IfUncertainOption() => new("--if-uncertain")
    {
        Description = "If writes near the restore point have wrong timestamps: exclude them, include them, or trust the timestamps.",
        HelpName = "earlier|later|stamped",
    };

    private static IfDifferent ChoiceOf(bool keeps, bool replaces) => (keeps, replaces) switch
    {
        (true, true) => throw new NodeRefusedException("specify either --only-missing or --replace"),
        (true, false) => IfDifferent.Keep,
        (false, true) => IfDifferent.Replace,
        _ => IfDifferent.Refuse,
    };

    private static Task<int> IntoAsync(RestoreJob job, NamedData named, bool keepsExpired, CancellationToken cancellation) => named switch
    {
        NamedData.Keys keys => KeyRestore.RunAsync(job, keys, keepsExpired, cancellation),
        NamedData.Documents documents => BucketRestore.RunAsync(job, documents, cancellation),
        NamedData.Rows rows => RowRestore.RunAsync(job, rows, cancellation),
        _ => JournalRestore.RunAsync(job, (NamedData.Events)named, cancellation),
    };

    internal static RestoreOptions OptionsOf(OpenArchive archive, string folder, WriterPool writers, bool keepExpired, bool acceptGap,
        ProgressLine progress, SharedDocument? newest = null) => new()
    {
        Store = archive.Store,
        Root = archive.Root,
        Folder = Path.GetFullPath(folder),
        Identity = new RestoredIdentity(FeatureRange.OfThisProcess())
        {
            CarryOver = archived => SharedDocument.ForRestoredCluster(archived, newest),
        },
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
