using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Archive;
using Cluster.Node.Verbs.Buckets;
using Cluster.Node.Verbs.Journals;
using Cluster.Node.Verbs.RedisKeys;
using Cluster.Node.Verbs.Sqlite.Rows;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Verbs;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>`archive undo --since T --until T`: takes back what happened in that span to some data, and keeps later writes.</summary>
internal static class ArchiveUndoVerb
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan QuietWaitMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ArchiveTimeout = TimeSpan.FromSeconds(45);

    public static Command Create()
    {
        var source = new ArchiveArguments();
        var data = new DataOptions();
        var since = Time("--since", "The first microsecond of the mistake, such as 2026-01-31T09:15:00.123456Z. `archive find` prints it.");
        var until = Time("--until", "The last microsecond of the mistake.");
        var into = new Option<string>("--into")
        {
            Description = $"Any node of the running cluster. The password is read from {AdminClient.PasswordVariable}.",
            HelpName = "HOST:PORT",
            Required = true,
        };
        var scratch = new Option<string?>("--to") { Description = "The place for temporary files.", HelpName = "DIR" };
        var ifUncertain = ArchiveRestoreVerb.IfUncertainOption();
        var dryRun = new Option<bool>("--dry-run") { Description = "Lists the whole effect, and changes nothing." };
        var json = SharedOptions.Json();

        // The console passes a file with the conflicts that its preview has found.
        var kept = new Option<string?>("--keep-conflicts") { Hidden = true };
        var command = new Command("undo", "Takes back what happened to some data between two times, and keeps what was written later. "
            + "Exits with 1 if there are conflicts.") { since, until, into, scratch, ifUncertain, dryRun, json, kept };
        data.AddTo(command);
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var named = data.Read(parsed) ?? throw new NodeRefusedException($"name the data with {DataOptions.Kinds}");
            long first = RestoreTime.Parse(parsed.GetValue(since)!, since.Name);
            long last = RestoreTime.Parse(parsed.GetValue(until)!, until.Name);
            if (last < first) throw new NodeRefusedException("--until is before --since");
            var choice = RestoreRequestText.ParseChoice(parsed.GetValue(ifUncertain));
            string address = parsed.GetValue(into)!;
            return source.RunAsync(parsed, "the same command goes on from here", cancellation, async (archive, token) =>
            {
                await RefuseOtherClusterAsync(address, archive.Root.Cluster, token).ConfigureAwait(false);
                long now = await TimeAtAsync(address, token).ConfigureAwait(false);
                if (last > now) throw new NodeRefusedException($"--until is in the future: the cluster has {RestorePlanner.Moment(now)}");
                var listing = new Listing<UndoEffect>(parsed.InvocationConfiguration.Output, parsed.GetValue(json));
                var job = new UndoJob(At(first - 1), At(last), At(now), address, parsed.GetValue(dryRun), listing)
                {
                    Kept = ConflictSet.Read(parsed.GetValue(kept) is { } file ? File.ReadAllBytes(file) : []),
                };
                await WaitUntilArchivedAsync(job.Present, token).ConfigureAwait(false);
                return await RunAsync(job, named, token).ConfigureAwait(false);

                ArchivedMoment At(long time) =>
                    new(archive, RestoreRequest.AtTime(time) with { IfUncertain = choice }, parsed.InvocationConfiguration.Error)
                        { Scratch = parsed.GetValue(scratch) };
            });
        });
        return command;
    }

    private static Task<int> RunAsync(UndoJob job, NamedData named, CancellationToken cancellation) => named switch
    {
        NamedData.Keys keys => KeyUndo.RunAsync(job, keys, cancellation),
        NamedData.Documents documents => BucketUndo.RunAsync(job, documents, cancellation),
        NamedData.Rows rows => RowUndo.RunAsync(job, rows, cancellation),
        _ => EventUndo.RunAsync(job, (NamedData.Events)named, cancellation),
    };

    /// <summary>Another cluster's later writes are not in this archive, so the undo could not keep them.</summary>
    private static async Task RefuseOtherClusterAsync(string address, Guid archived, CancellationToken cancellation)
    {
        string port = await AdminClient.FindClientPortAsync(address, "--into", cancellation).ConfigureAwait(false);
        if (await NodePorts.ClusterAtAsync(AdminClient.UrlOf(port), cancellation).ConfigureAwait(false) is { } other && other != archived)
            throw new NodeRefusedException($"--into is the cluster {other}, but the archive is that of {archived}. Nothing was changed. "
                + "`cluster archive restore --into` copies data into another cluster");
    }

    /// <summary>The undo must know every write so far. It goes by no wall clock here, because this machine's may be wrong.</summary>
    private static async Task WaitUntilArchivedAsync(ArchivedMoment present, CancellationToken cancellation)
    {
        var waiting = Stopwatch.StartNew();
        bool hasSaidSo = false;
        for (ArchiveCatalog? known = null; ; await Task.Delay(LookInterval, cancellation).ConfigureAwait(false))
        {
            var planning = await present.Archive.PlanningAsync(cancellation, known).ConfigureAwait(false);
            var plan = await planning.PlanAsync(present.Request, exact: false, cancellation).ConfigureAwait(false);
            if (plan.IsPossible) return;
            known = planning.Catalog;
            if (!hasSaidSo && waiting.Elapsed > QuietWaitMax)
            {
                present.Errors.WriteLine($"cluster: waiting until the archive has the present, {present.Request}");
                hasSaidSo = true;
            }

            if (plan.Problems.Any(problem => problem.Kind != RestoreObstacle.TooLate))
                throw new RestoreRefusedException(plan.Problems, planning.Damage);
            if (waiting.Elapsed > ArchiveTimeout)
                throw new RestoreRefusedException([], [], $"The archive has not reached {present.Request} within "
                    + $"{ArchiveTimeout.TotalSeconds} s, so the undo cannot know all later writes. Nothing was changed. "
                    + "Check that --from is the archive of the cluster at --into, and see `cluster archive status`.");
        }
    }

    /// <summary>
    /// Returns the cluster's clock in µs since 1970, and asks the cluster to archive that moment soon. It also checks the address and the
    /// credentials.
    /// </summary>
    internal static async Task<long> TimeAtAsync(string address, CancellationToken cancellation)
    {
        string port = await AdminClient.FindClientPortAsync(address, "--into", cancellation).ConfigureAwait(false);
        using var channel = await AdminClient.OpenRespAsync(port, "--into", cancellation).ConfigureAwait(false);
        var reply = channel.Ask("TIME");
        if (reply.IsError) throw new NodeRefusedException($"--into: the cluster does not tell its time: {reply.Text}");

        // If an older node or the user's rights refuse this, idle shards are only archived later.
        channel.Ask("CLUSTER", "ARCHIVE", "ADVANCE");
        long[] parts = [.. reply.Items!.Select(part => long.Parse(part.Text, CultureInfo.InvariantCulture))];
        return parts[0] * TimeSpan.MicrosecondsPerSecond + parts[1];
    }

    private static Option<string> Time(string name, string text) => new(name) { Description = text, HelpName = "T", Required = true };
}
