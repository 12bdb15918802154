using System.CommandLine;
using System.Globalization;
using Cluster.Archive.Restore;
using Cluster.Server.Control.StoredConfig;
using Cluster.Shards.Topology;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage;
using Cluster.Storage.Archive.Stores;
using Cluster.Storage.Errors;
using Cluster.Storage.Log;
using Cluster.Storage.Threading;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// `archive follow --from URL --to DIR` keeps a warm standby up to date. `archive open --data DIR` promotes it to a new cluster.
/// </summary>
internal static class ArchiveFollowVerb
{
    private static readonly TimeSpan IntervalDefault = TimeSpan.FromSeconds(1);

    public static Command Create()
    {
        var source = new ArchiveArguments();
        var to = new Option<string>("--to")
        {
            Description = "The standby's data folder: new, empty, or from an earlier run.",
            HelpName = "DIR",
            Required = true,
        };
        var interval = new DurationOption("--interval", "The time between polls of the archive.", IntervalDefault)
        {
            Min = TimeSpan.FromMilliseconds(100), Max = TimeSpan.FromDays(1),
        };
        var once = new Option<bool>("--once")
        {
            Description = "Applies what is archived now and exits; exit code 1 if records are missing.",
        };
        var command = new Command("follow",
            "Keeps a standby data folder up to date with an archive until interrupted. `archive open` promotes it.") { to, interval, once };
        source.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var pause = interval.Read(parsed);
            return source.RunAsync(parsed, "run the same command again to resume", cancellation, async (archive, token) =>
            {
                using var writers = new WriterPool();
                using var progress = new ProgressLine(parsed.InvocationConfiguration.Error);
                using var standby = ArchiveStandby.Open(
                    ArchiveRestoreVerb.OptionsOf(archive, parsed.GetValue(to)!, writers, keepExpired: false, acceptGap: false, progress));
                bool isComplete = true;
                try
                {
                    isComplete = await FollowAsync(standby, pause, parsed.GetValue(once),
                        parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error, token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (token.IsCancellationRequested && !parsed.GetValue(once))
                {
                    // Interruption is the normal way to stop following.
                }

                standby.Close();
                return isComplete ? ExitCode.Ok : ExitCode.Failed;
            });
        });
        return command;
    }

    public static Command CreateOpen()
    {
        var data = new Option<string>("--data") { Description = "Data folder of a stopped standby.", HelpName = "DIR", Required = true };
        var command = new Command("open",
            "Promotes a standby folder to the first node of a new cluster. Does not need the archive.") { data };
        command.SetAction(parsed =>
        {
            string folder = Path.GetFullPath(parsed.GetValue(data)!);
            var output = parsed.InvocationConfiguration.Output;
            try
            {
                using var writers = new WriterPool();
                var cluster = ArchiveStandby.OpenAsCluster(new RestoredFolderOptions
                {
                    Folder = folder,
                    Identity = new RestoredIdentity(FeatureRange.OfThisProcess()) { CarryOver = SharedDocument.ForRestoredCluster },
                    FolderOf = ShardFolders.NameOf,
                    Environment = StorageEnvironment.ForProcess(writers)
                });
                output.WriteLine($"{folder} is the first node of a new cluster, {cluster.Cluster}");
                output.WriteLine(ArchiveRestoreVerb.NextStep(folder));
                return ExitCode.Ok;
            }
            catch (StorageException e) when (e is not DataFolderInUseException)
            {
                parsed.InvocationConfiguration.Error.WriteLine($"cluster: {e.Message.ReplaceLineEndings(" ")}");
                return ExitCode.Failed;
            }
        });
        return command;
    }

    /// <summary>Prints a line on progress and when the problem changes. Returns whether a single round was complete.</summary>
    private static async Task<bool> FollowAsync(
        ArchiveStandby standby, TimeSpan interval, bool once, TextWriter output, TextWriter errors, CancellationToken cancellation)
    {
        string reported = "";
        while (true)
        {
            try
            {
                var round = await standby.RunAsync(cancellation).ConfigureAwait(false);
                if (round is { Records: > 0, Through: > 0 })
                {
                    string through = RestorePlanner.Moment(round.Through);
                    await output.WriteLineAsync($"complete through {through}, {round.Records} new records").ConfigureAwait(false);
                }

                await ReportAsync(string.Join("; ", round.Problems)).ConfigureAwait(false);
                if (once) return round.IsComplete;
            }
            catch (ObjectStoreException e) when (e.IsTransient && !once)
            {
                await ReportAsync(e.Message).ConfigureAwait(false);
            }

            await Task.Delay(interval, cancellation).ConfigureAwait(false);
        }

        async Task ReportAsync(string problem)
        {
            if (problem == reported) return;
            reported = problem;
            await errors.WriteLineAsync(problem.Length == 0 ? "cluster: the archive is complete again" : $"cluster: {problem}")
                .ConfigureAwait(false);
        }
    }
}
