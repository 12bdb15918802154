using System.CommandLine;
using System.Text;
using Cluster.Feed;
using Cluster.Node.Import;
using Cluster.Node.Verbs;
using Cluster.Platform;

namespace Cluster.Node.Feeds;

/// <summary>`changes`: prints the feed of a slot as lines of JSON (docs/operations/feed.md).</summary>
internal static class ChangesVerb
{
    private const int ConfirmMillis = 2000;

    public static Command Create()
    {
        var slot = new Argument<string>("slot") { Description = "A slot from `cluster slot create NAME`." };
        var at = SharedOptions.Http();
        var file = new Option<string?>("--cursor-file")
        {
            Description = "Resumes at the cursor in this file, stores each later one there, and confirms it.", HelpName = "FILE",
        };
        var fromNow = new Option<bool>("--from-now") { Description = "Without a cursor, begins with the next write instead of a copy." };
        var fromCopy = new Option<bool>("--from-copy") { Description = "Without a cursor, begins with a copy on any kind of slot." };
        var untilNow = new Option<bool>("--until-now") { Description = "Ends after the writes that are acknowledged now." };
        var command = new Command("changes", "Prints a copy of the data, and then every change.")
        {
            slot, at, file, fromNow, fromCopy, untilNow,
        };
        command.SetAction((parsed, cancellation) => ImportAction.RunAsync(parsed, _ =>
        {
            if (parsed.GetValue(fromNow) && parsed.GetValue(fromCopy))
                throw new NodeRefusedException("--from-now does not go with --from-copy");
            using var signals = new StopSignals(cancellation);
            using var access = FeedAccess.OpenAsync(parsed.GetValue(at)!, signals.Token).GetAwaiter().GetResult();
            using var feed = access.ClientOf(parsed.GetValue(slot)!, keepsLines: true);
            var range = (parsed.GetValue(fromNow) ? FeedRange.FromNow : 0) | (parsed.GetValue(untilNow) ? FeedRange.UntilNow : 0);
            if (parsed.GetValue(fromCopy)) range |= FeedRange.FromCopy;
            var output = StandardStreams.FailingWithoutReader(parsed.InvocationConfiguration.Output);
            PrintAsync(feed, range, parsed.GetValue(file), output, signals.Token).GetAwaiter().GetResult();
            return true;
        }, () => ""));
        return command;
    }

    /// <summary>A batch is printed before its cursor is stored, so a kill between the two repeats it.</summary>
    private static async Task PrintAsync(FeedClient feed, FeedRange range, string? file, TextWriter output, CancellationToken stop)
    {
        string? cursor = File.Exists(file) ? File.ReadAllText(file).Trim() : null;
        long confirmedAt = Environment.TickCount64;
        await foreach (var batch in feed.ReadAsync(cursor, range, stop).ConfigureAwait(false))
        {
            foreach (var change in batch.Changes) output.WriteLine(change.Line);
            output.Flush();
            if (file is null) continue;
            if (batch.Cursor != cursor) Store(file, cursor = batch.Cursor);
            if (Environment.TickCount64 - confirmedAt < ConfirmMillis) continue;
            await feed.ConfirmAsync(batch.Cursor, stop).ConfigureAwait(false);
            confirmedAt = Environment.TickCount64;
        }

        if (file is not null) await feed.ConfirmAsync(cursor!, stop).ConfigureAwait(false);
    }

    private static void Store(string file, string cursor)
    {
        using (var part = new FileStream(file + ".part", FileMode.Create))
        {
            part.Write(Encoding.ASCII.GetBytes(cursor + "\n"));
            part.Flush();
            CurrentPlatform.Sync(part.SafeFileHandle, part.Name);
        }

        File.Move(file + ".part", file, overwrite: true);
    }
}
