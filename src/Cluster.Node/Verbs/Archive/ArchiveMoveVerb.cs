using System.CommandLine;
using Cluster.Node.Verbs.Keys;
using Cluster.Server.Api.Archive;
using Cluster.Server.Control.Archiving;

namespace Cluster.Node.Verbs.Archive;

/// <summary>`archive move --to URL`. A node takes each step. The verb asks for the next one, and restarts the nodes.</summary>
/// <param name="address">The value of --at.</param>
/// <param name="patience">For each restart, and for each wait. Copying has no limit.</param>
internal sealed class ArchiveMoveVerb(string address, InvocationConfiguration console, TimeSpan patience, CancellationToken cancellation)
{
    /// <summary>A step ends only between two objects, and the node limits each of its own requests.</summary>
    private static readonly TimeSpan StepPatience = TimeSpan.FromHours(6);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(500), NoticeAfter = TimeSpan.FromSeconds(3);

    public static Command Create()
    {
        var http = SharedOptions.Http();
        var timeout = new DurationOption(
            "--timeout", "How long to wait for each restart or absent node. Copying has no limit.", RollingRestart.UsualPatience);
        var to = new Option<string>("--to")
        {
            Description = "The new store, as the nodes reach it. It must have no objects of this cluster.",
            HelpName = "URL",
            Required = true,
        };
        var config = new Option<string?>("--config")
        {
            Description = "A configuration file with cluster.archive.access-key and secret-key, if the new store needs other ones.",
            HelpName = "FILE",
        };
        var command = new Command("move", "Copies the archive to another store, and restarts the nodes one at a time to continue it "
            + "there. It deletes nothing. Repeat it if it is interrupted.") { to, config, timeout, http };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var signals = new StopSignals(cancellation);
            var keys = parsed.GetValue(config) is { } file ? RotateVerb.CredentialsIn(file) : null;
            var request = new ArchiveMoveRequest(parsed.GetValue(to)!, keys?.AccessKey, keys?.SecretKey);
            var verb = new ArchiveMoveVerb(parsed.GetValue(http)!, parsed.InvocationConfiguration, timeout.Read(parsed), signals.Token);
            return await verb.RunAsync(request).ConfigureAwait(false);
        });
        return command;
    }

    private async Task<int> RunAsync(ArchiveMoveRequest request)
    {
        try
        {
            return await MoveAsync(request).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            console.Error.WriteLine("cluster: interrupted; the move is not finished, so keep both stores, and repeat this command");
            return ExitCode.Interrupted;
        }
    }

    private async Task<int> MoveAsync(ArchiveMoveRequest request)
    {
        var step = await StepAsync(request).ConfigureAwait(false);
        string? failure;
        try
        {
            failure = await FollowAsync(request, step).ConfigureAwait(false);
        }
        catch (Exception e) when (e is NodeRefusedException or ApiErrorException)
        {
            failure = e.Message;
        }

        if (failure is not null)
        {
            console.Error.WriteLine($"cluster: the move is not finished, so keep both stores: {failure}. Then repeat this command");
            return ExitCode.Failed;
        }

        console.Output.WriteLine(step.From is { } old
            ? $"All nodes archive to {request.To}, which restores every moment of the old store. Put that URL wherever a node's "
                + "command line or file has the old one. Once you have tried a restore, "
                + $"`cluster archive remove --from {ShellWord.Of(old)} --cluster {step.Cluster}` frees the old store."
            : $"The cluster's archive.url is {request.To} already, so nothing was copied.");
        return ExitCode.Ok;
    }

    /// <summary>Returns why the move cannot go on, or null once it is done.</summary>
    private async Task<string?> FollowAsync(ArchiveMoveRequest request, ArchiveMoveDocument step)
    {
        long progressedAt = TimeProvider.System.GetTimestamp();
        string? shown = null;
        while (step.Stage != ArchiveMoveDocument.Done)
        {
            if (step.Stage == ArchiveMoveDocument.Waiting)
            {
                var waited = TimeProvider.System.GetElapsedTime(progressedAt);
                if (waited > patience) return $"it waits for {step.Detail}";
                if (waited > NoticeAfter && step.Detail != shown)
                {
                    console.Error.WriteLine($"waiting for {step.Detail}");
                    shown = step.Detail;
                }

                await Task.Delay(Poll, cancellation).ConfigureAwait(false);
            }
            else
            {
                if (!await TryFollowAsync(step).ConfigureAwait(false)) return "some nodes archive to the old one until they restart";
                progressedAt = TimeProvider.System.GetTimestamp();
            }

            step = await StepAsync(request).ConfigureAwait(false);
        }

        return null;
    }

    private async Task<bool> TryFollowAsync(ArchiveMoveDocument step)
    {
        if (step.Stage == ArchiveMoveDocument.Restart)
        {
            var roll = new RollingRestart(address, console) { Patience = patience };
            return await roll.RunAsync(step.Nodes ?? [], cancellation).ConfigureAwait(false) == ExitCode.Ok;
        }

        console.Output.WriteLine(step.Detail is null ? "copying" : $"copying: {step.Detail}");
        return true;
    }

    private Task<ArchiveMoveDocument> StepAsync(ArchiveMoveRequest request) => AdminClient.AskAsync<ArchiveMoveDocument>(
        AdminClient.RootOf(address), HttpMethod.Post, ArchiveChangeEndpoint.MovePath, StepPatience, cancellation,
        "runs a release without this command", request);
}
