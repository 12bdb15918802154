using System.CommandLine;
using System.Globalization;
using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Node.Hosting;
using Cluster.Node.Http;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;
using Cluster.Storage.Log;

namespace Cluster.Node.CommandLine.Archive;

/// <summary>
/// `archive restore --from URL --to DIR [--latest | --time T | --lsn SHARD:LSN [--only-shard]]`: creates the data folder of a new cluster's
/// first node.
/// </summary>
internal static class ArchiveRestoreVerb
{
    public static Command Create()
    {
        var source = new ArchiveSource();
        var to = new Option<string?>("--to") { Description = "The new data folder: missing or empty, or what an interrupted run of the same command has left.", HelpName = "DIR" };
        var latest = new Option<bool>("--latest") { Description = "Everything that is archived (the default)." };
        var time = new Option<string?>("--time") { Description = "All shards as they were then, to the microsecond: 2026-01-31T09:15:00.123456Z.", HelpName = "T" };
        var lsn = new Option<string?>("--lsn") { Description = "One shard up to that record, the others to its moment.", HelpName = "SHARD:LSN" };
        var onlyShard = new Option<bool>("--only-shard") { Description = "With --lsn: the other shards stay empty." };
        var keepExpired = new Option<bool>("--keep-expired") { Description = "Keys that were alive at that moment stay, without an expiry; otherwise those whose time is over by now go." };
        var acceptGap = new Option<bool>("--accept-gap") { Description = "With --latest: goes on although the newest records that were archived cannot be had any more; it is said which." };
        var ifUncertain = new Option<string?>("--if-uncertain")
        {
            Description = "If a wrong clock stamped writes around the moment: exclude them, include them, or go by their stamps.",
            HelpName = "earlier|later|stamped",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Says what would be restored and changes nothing; --to may be left out." };
        var keys = new Option<string?>("--keys") { Description = "With --into: only keys that match, as SCAN's MATCH does.", HelpName = "PATTERN" };
        var into = new Option<string?>("--into") { Description = $"Writes the keys to a running cluster, as a client with the password in {ClientConnection.PasswordVariable}; --to is then a folder for the time of the work.", HelpName = "HOST:PORT" };
        var missing = new Option<bool>("--only-missing") { Description = "With --into: keys that exist stay as they are." };
        var json = SharedOptions.Json();
        var command = new Command("restore", "Makes a data folder of an archive: a node that starts on it is the first of a new cluster.")
            { to, latest, time, lsn, onlyShard, keepExpired, acceptGap, ifUncertain, dryRun, keys, into, missing, json };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var request = RestoreRequestText.Parse(parsed.GetValue(latest), parsed.GetValue(time), parsed.GetValue(lsn), parsed.GetValue(onlyShard));
            request = request with { IfUncertain = RestoreRequestText.ParseChoice(parsed.GetValue(ifUncertain)) };
            string? folder = parsed.GetValue(to);
            var output = parsed.InvocationConfiguration.Output;
            if (parsed.GetValue(dryRun))
            {
                return source.RestoreAsync(parsed, request, "nothing was changed", cancellation, async (archive, token) =>
                {
                    var catalog = await ArchiveCatalog.ReadAsync(archive.Store, archive.Root, archive.Retries, token).ConfigureAwait(false);
                    var planning = new RestorePlanning(archive.Store, catalog, archive.Identities, archive.Retries);
                    var plan = await planning.PlanAsync(request, token).ConfigureAwait(false);
                    output.WriteLine(parsed.GetValue(json) ? JsonOutput.Write(writer => RestorePlanJson.Write(writer, request, plan, planning.Damage)) : RestorePlanText.Of(request, plan, planning.Damage));
                    return plan.IsPossible && (plan.Lacking.Count == 0 || parsed.GetValue(acceptGap)) ? ExitCode.Ok : ExitCode.Failed;
                });
            }

            if (parsed.GetValue(into) is { } address)
            {
                string pattern = parsed.GetValue(keys) ?? throw new NodeRefusedException("--into goes with --keys PATTERN; '*' is all of them");
                return source.RestoreAsync(
                    parsed, request, "keys that were written stay", cancellation, (archive, token) => KeyReturn.RunAsync(
                    archive, request, pattern, address, parsed.GetValue(missing), folder, parsed.GetValue(keepExpired), parsed.GetValue(acceptGap), output, parsed.InvocationConfiguration.Error, token));
            }

            if (parsed.GetValue(keys) is not null) throw new NodeRefusedException("--keys goes with --into HOST:PORT");
            if (folder is null) throw new NodeRefusedException("--to is missing: name a new folder, or add --dry-run");
            return source.RestoreAsync(parsed, request, "run the same command again to go on", cancellation, async (archive, token) =>
            {
                using var writers = new WriterPool();
                using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
                long began = TimeProvider.System.GetTimestamp();
                var report = await ArchiveRestore.RunAsync(
                    OptionsOf(archive, folder, writers, parsed.GetValue(keepExpired), parsed.GetValue(acceptGap), progress) with { Waiting = parsed.InvocationConfiguration.Error.WriteLine }, request, token).ConfigureAwait(false);
                progress.Dispose();
                var took = TimeProvider.System.GetElapsedTime(began);
                output.WriteLine(parsed.GetValue(json) ? JsonOutput.Write(writer => RestorePlanJson.Write(writer, request, report)) : Describe(request, report, Path.GetFullPath(folder), took));
                return ExitCode.Ok;
            });
        });
        return command;
    }

    internal static RestoreOptions OptionsOf(OpenArchive archive, string folder, WriterPool writers, bool keepExpired, bool acceptGap, ProgressLine progress) => new()
    {
        Store = archive.Store,
        Root = archive.Root,
        Folder = Path.GetFullPath(folder),
        Identity = new RestoredIdentity(FeatureRange.OfThisProcess()),
        FolderOf = ShardFolders.NameOf,
        HashSlots = ArchiveHosting.HashSlotsOf,
        Environment = StorageEnvironment.ForProcess(writers),
        Identities = archive.Identities,
        Retries = archive.Retries,
        KeepExpired = keepExpired,
        AcceptGap = acceptGap,
        Progress = (done, total) => progress.Show("restore", done, total),
    };

    private static string Describe(RestoreRequest request, RestoreReport report, string folder, TimeSpan took)
    {
        var text = new StringWriter { NewLine = "\n" };
        foreach (var lacking in report.Lacking) text.WriteLine(RestorePlanText.Of(lacking));
        foreach (var damage in report.Damage) text.WriteLine($"done without {damage.Name}: {damage.Text}");
        text.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"restored {report.Shards.Count} shards to {request}: {report.StoredBytes >> 20} MiB of the archive in {took.TotalSeconds:F1} s"));
        text.WriteLine($"{folder} is the first node of a new cluster, {report.Cluster.Cluster}");
        text.Write($"start it with `cluster node --data {folder}`; nodes that join it get their copies");
        return text.ToString();
    }
}
