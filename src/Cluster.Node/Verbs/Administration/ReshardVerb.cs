using System.CommandLine;
using Cluster.Actors.Topology;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// `reshard` (docs/operations/resharding.md): begins or joins a move, and follows it to its end. The cluster does the work, so the move
/// outlasts this process. Every order names its move by number, so one that is sent again to another node cannot begin a second move.
/// </summary>
internal sealed class ReshardVerb
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200), LineInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Still = TimeSpan.FromSeconds(30);

    private readonly Argument<string?> _count = new("N")
    {
        Description = "The number of shards that divide the hash slots. Without a goal, it lists the shards and the newest move.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?>[] _goals =
    [
        Valued("--split", "SHARD", "Halves the hash slots of one shard."),
        Valued("--separate", "DB", "Gives a database a shard of its own."),
        Valued("--join", "DB", "Returns a database from its own shard to the first."),
        Valued("--whole", "DB", "Puts all keys of a database into one shard, so that commands can combine them."),
        Valued("--spread", "DB", "Divides a database among the shards by hash slot."),
    ];

    private readonly Option<string?> _rate = Valued(
        "--rate", "SIZE", $"Limits the copy per second, also of a move under way. Default: {MoveRules.DefaultBytesPerSecond >> 20}MiB; "
        + "0 is no limit.");

    private readonly Option<bool> _standalone = Flag(
        "--standalone", "Acts like one Redis: joins all shards, then sets the standalone identity. Cluster clients must become plain.");

    private readonly Option<bool> _dryRun = Flag(
        "--dry-run", "Only shows what would move, the room that it needs, and what it would break.");
    private readonly Option<bool> _force = Flag("--force", "Goes on although a running application would then get CROSSSLOT.");
    private readonly Option<bool> _cancel = Flag("--cancel", "Cancels the move under way, unless it is sealed already.");
    private readonly Option<string> _at = SharedOptions.At();

    public static Command Create()
    {
        var verb = new ReshardVerb();
        var command = new Command("reshard", "Changes the number of shards, or their keys, while clients write.") { verb._count };
        Option[] options = [.. verb._goals, verb._standalone, verb._dryRun, verb._rate, verb._force, verb._cancel, verb._at];
        foreach (var option in options) command.Add(option);
        command.SetAction(verb.RunAsync);
        return command;
    }

    private static Option<string?> Valued(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    private static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    private static async Task<ReshardStatus> StatusAsync(AnyNode nodes, CancellationToken cancellation)
    {
        var status = new ReshardStatus(await nodes.CallAsync(["CLUSTER", "RESHARD", "STATUS"], cancellation).ConfigureAwait(false));
        nodes.Learn(status.Addresses);
        return status;
    }

    private static async Task<ReshardStatus> FollowAsync(AnyNode nodes, int move, TextWriter output, CancellationToken cancellation)
    {
        var (time, shown) = (TimeProvider.System, "");
        for (long shownAt = 0; ; await Task.Delay(Look, cancellation).ConfigureAwait(false))
        {
            var status = await StatusAsync(nodes, cancellation).ConfigureAwait(false);
            // Another node may not know of the move yet.
            if (status.Newest.Move < move) continue;
            if (status.Newest.Move > move || !status.IsMoving) return status;
            string line = status.Newest.ToString();
            if (shown.Length > 0 && time.GetElapsedTime(shownAt) < (line == shown ? Still : LineInterval)) continue;
            output.WriteLine(line == shown ? $"{line}; if that lasts, `cluster status` shows missing nodes and a lagging archive" : line);
            (shown, shownAt) = (line, time.GetTimestamp());
        }
    }

    private static async Task WarnAsync(AnyNode nodes, string[] dryRun, TextWriter output, CancellationToken cancellation)
    {
        string preview = await nodes.CallAsync(dryRun, cancellation).ConfigureAwait(false);
        foreach (string line in preview.Split("\r\n"))
            if (line.StartsWith(MoveWarnings.Prefix, StringComparison.Ordinal)) output.WriteLine(line);
    }

    /// <summary>The words after CLUSTER RESHARD. None if the verb only lists.</summary>
    private List<string> WordsOf(ParseResult parsed)
    {
        List<string[]> goals = [.. _goals.Where(goal => parsed.GetValue(goal) is not null)
            .Select(goal => new[] { goal.Name[2..].ToUpperInvariant(), parsed.GetValue(goal)!.Trim() })];
        if (parsed.GetValue(_count)?.Trim() is { } count)
        {
            if (count.StartsWith("--", StringComparison.Ordinal))
                throw new NodeRefusedException(UsageError.OfOption(parsed.CommandResult.Command, count));
            if (!int.TryParse(count, out _))
            {
                throw new NodeRefusedException($"expected a number of shards, got '{count}'. " + count.ToLowerInvariant() switch
                {
                    "status" => "`cluster reshard` alone shows the status.",
                    "cancel" or "split" or "separate" or "join" or "whole" or "spread" => $"Did you mean `--{count.ToLowerInvariant()}`?",
                    _ => "See `cluster reshard --help`.",
                });
            }

            goals.Add([count]);
        }

        if (parsed.GetValue(_standalone)) goals.Add(["SINGLE"]);
        if (goals.Count > 1)
            throw new NodeRefusedException("a move has one goal: N, --standalone, --split, --separate, --join, --whole or --spread");
        if (parsed.GetValue(_dryRun) && goals.Count == 0) throw new NodeRefusedException("--dry-run needs a goal, such as N or --split");
        List<string> words = [.. goals.SelectMany(goal => goal)];
        if (parsed.GetValue(_rate) is { } rate) words.AddRange("RATE", rate);
        if (parsed.GetValue(_force)) words.Add("FORCE");
        if (parsed.GetValue(_dryRun)) words.Add("DRYRUN");
        return !parsed.GetValue(_cancel) ? words
            : words.Count == 0 ? ["CANCEL"]
            : throw new NodeRefusedException("--cancel ends the move under way, and takes no goal or other option but --at");
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        var (words, output) = (WordsOf(parsed), parsed.InvocationConfiguration.Output);
        bool setsIdentity = parsed.GetValue(_standalone) && !parsed.GetValue(_dryRun);
        string goesOn = "A move that has begun goes on: `cluster reshard` shows it, and `cluster reshard --cancel` ends it"
            + (setsIdentity ? ". Repeat this command to set the identity" : "");
        if (parsed.GetValue(_standalone))
            output.WriteLine($"{MoveWarnings.Prefix}clients in cluster mode cannot connect afterwards: make them plain clients");
        try
        {
            string address = await AdminClient.FindClientPortAsync(parsed.GetValue(_at)!, "--at", cancellation).ConfigureAwait(false);
            using var nodes = new AnyNode(address);
            int code = await ReshardAsync(nodes, words, output, cancellation).ConfigureAwait(false);
            if (code != ExitCode.Ok || !setsIdentity) return code;
            await nodes.CallAsync(["CLUSTER", "IDENTITY", "STANDALONE"], cancellation).ConfigureAwait(false);
            output.WriteLine("all nodes now present themselves as a single server: restart the clients that have detected a cluster");
            return code;
        }
        catch (OperationCanceledException)
        {
            output.WriteLine(goesOn);
            return ExitCode.Interrupted;
        }
        catch (Exception e) when (e is TimeoutException or IOException)
        {
            parsed.InvocationConfiguration.Error.WriteLine($"cluster: {e.Message}. {goesOn}");
            return ExitCode.Failed;
        }
    }

    private static async Task<int> ReshardAsync(AnyNode nodes, List<string> words, TextWriter output, CancellationToken cancellation)
    {
        var status = await StatusAsync(nodes, cancellation).ConfigureAwait(false);
        if (words is [])
        {
            status.WriteShards(output);
            if (status.Newest.Move > 0) output.WriteLine(status.Newest);
            return ExitCode.Ok;
        }

        bool cancels = words is ["CANCEL"];
        if (cancels && !status.IsMoving) throw new NodeRefusedException("no move is under way");
        int move = status.Newest.Move + (status.IsMoving ? 0 : 1);
        string[] dryRun = ["CLUSTER", "RESHARD", .. words, "DRYRUN"];
        if (!status.IsMoving && !words.Contains("DRYRUN")) await WarnAsync(nodes, dryRun, output, cancellation).ConfigureAwait(false);
        string reply = await nodes.CallAsync(["CLUSTER", "RESHARD", .. words, "MOVE", $"{move}"], cancellation).ConfigureAwait(false);
        if (reply != "OK")
        {
            output.WriteLine(reply.ReplaceLineEndings(output.NewLine).TrimEnd());
            return reply.Contains(MoveCost.DoesNotFit, StringComparison.Ordinal) ? ExitCode.Failed : ExitCode.Ok;
        }

        // A node that has replied knows of the move, but the next one may not. A dry run tells whether one was needed.
        if (!cancels && (await StatusAsync(nodes, cancellation).ConfigureAwait(false)).Newest.Move < move
            && await nodes.CallAsync(dryRun, cancellation).ConfigureAwait(false) is MoveAdmission.Unneeded)
        {
            output.WriteLine(MoveAdmission.Unneeded.TrimEnd());
            return ExitCode.Ok;
        }

        status = await FollowAsync(nodes, move, output, cancellation).ConfigureAwait(false);
        bool wasCancelled = status.WasCancelled(move);
        if (!wasCancelled) status.WriteShards(output);
        output.WriteLine(wasCancelled ? $"move {move} was cancelled{(status.Newest.Move == move ? $": {status.Newest.Reason}" : "")}"
            : cancels ? $"move {move} was sealed already, and is finished"
            : $"move {move} is finished");
        return wasCancelled == cancels ? ExitCode.Ok : ExitCode.Failed;
    }
}
