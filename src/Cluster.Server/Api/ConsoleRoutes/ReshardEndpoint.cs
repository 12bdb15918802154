using System.Text;
using Cluster.Server.Backend;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Move">The number that the order must name. If another move begins first, that order is refused.</param>
/// <param name="CanBegin">Something would move, and it fits.</param>
/// <param name="Lines">Those of `cluster reshard --dry-run`. The last one is the verdict.</param>
internal sealed record ReshardPreview(int Move, bool CanBegin, string[] Lines);

/// <summary>/api/reshard: CLUSTER RESHARD for callers with the right to administer.</summary>
internal sealed class ReshardEndpoint(NodeHandle self, CommandEndpoint commands)
{
    public const string Path = "/api/reshard";

    public static readonly string[] Goals = ["count", "split", "separate", "join", "whole", "spread"];

    public async Task<ReshardPreview> PreviewAsync(ConsoleRequest request)
    {
        int move = (self.Backend?.Directory.Map.Moves ?? 0) + 1;
        var reply = await commands.AdministerAsync(request, ["CLUSTER", .. WordsOf(request, $"{move}"), "DRYRUN"]).ConfigureAwait(false);
        string[] lines = LinesOf(reply);
        return new(move, lines[^1] == MoveCost.Fits, lines);
    }

    public static string[] LinesOf(CommandReply dryRun) =>
        Encoding.UTF8.GetString(dryRun.Bytes!).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);

    public static string[] WordsOf(ConsoleRequest request, string move)
    {
        string goal = request.Text("goal");
        if (!Goals.Contains(goal)) throw ConsoleRequest.Invalid($"goal: expected one of {string.Join(", ", Goals)}");
        if (!int.TryParse(request.Text("subject"), out int subject)) throw ConsoleRequest.Invalid("subject: expected a whole number");
        List<string> words = goal == "count" ? ["RESHARD", $"{subject}"] : ["RESHARD", goal, $"{subject}"];
        if (request.Context.Query("rate") is { } rate) words.AddRange("RATE", rate);
        if (request.Context.Query("force") == "true") words.Add("FORCE");
        return [.. words, "MOVE", move];
    }
}
