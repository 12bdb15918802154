using System.Diagnostics;
using System.Text;
using Cluster.Archive.Restore;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;

namespace Cluster.Server.Api.Verbs;

/// <param name="Found">With only the newest changes and commits. Absent if the search has failed.</param>
/// <param name="Omitted">The earlier ones that are left out.</param>
/// <param name="MayUndo">The caller's rules seem to allow an undo of that data.</param>
internal sealed record MistakesDocument(VerbOutcome Outcome, bool MayUndo, int Omitted = 0, FindDocument? Found = null);

/// <param name="Lines">Of `archive undo --json`: the first items, the first conflicts, and the totals.</param>
/// <param name="Omitted">The items that are left out.</param>
internal sealed record UndoDocument(VerbOutcome Outcome, UndoDocument.Line[] Lines, long Omitted)
{
    /// <summary>An item has the first three fields, and a remark the others.</summary>
    /// <param name="IsLast">Only an undo that has run to its end has such a line.</param>
    public sealed record Line(
        string? State = null, string? Item = null, string? Reason = null, string? Text = null, Dictionary<string, long>? Totals = null,
        bool? IsLast = null);
}

/// <summary>`archive find` and `archive undo` for callers on HTTP.</summary>
internal sealed class MistakeEndpoint(OwnArchive archive, StartVerb? start, int databases)
{
    public const string FindPath = "/api/archive/find", UndoPath = "/api/archive/undo";

    private const int RowsMax = 200, FoundCharactersMax = 8 << 20;
    private const string TooMany = "the period has too many changes: choose a shorter one, or name less data";

    public async Task<MistakesDocument> FindAsync(ConsoleRequest request)
    {
        var data = ArchivedData.Of(request, databases);
        var output = new StringBuilder();
        int characters = 0;
        var order = new VerbOrder(["archive", "find", "--json", .. data.Options, .. Time(request, "since"), .. Time(request, "until")]);
        var running = Stopwatch.StartNew();
        var outcome = await RunAsync(request, order, Take, WhyEnd).ConfigureAwait(false);
        if (characters > FoundCharactersMax) return new(new(ExitCode: null, [TooMany]), data.MayWrite);
        if (outcome.ExitCode is not (0 or 1) || characters == 0) return new(outcome, data.MayWrite);
        var all = ApiJson.Read<FindDocument>(Encoding.UTF8.GetBytes(output.ToString()));
        var newest = all with { Changes = [.. all.Changes.TakeLast(RowsMax)], Commits = [.. all.Commits.TakeLast(RowsMax)] };
        return new(outcome, data.MayWrite, all.Changes.Length + all.Commits.Length - newest.Changes.Length - newest.Commits.Length, newest);

        string? WhyEnd() => characters > FoundCharactersMax ? TooMany
            : running.Elapsed > OwnArchive.SearchTimeMax ? OwnArchive.SearchTooLong
            : null;

        void Take(string line)
        {
            if (characters <= FoundCharactersMax) characters = output.Append(line).Length;
        }
    }

    public async Task<UndoDocument> UndoAsync(ConsoleRequest request, bool isDryRun)
    {
        var data = ArchivedData.Of(request, databases);
        List<string> words = ["archive", "undo", "--json", .. data.Options];
        request.Require("TIME");
        foreach (string name in (string[])["since", "until"])
            words.Add(Time(request, name) is [var option] ? option : throw ConsoleRequest.Invalid($"the parameter {name} is missing"));
        if (request.Context.Query("if-uncertain") is { } choice) words.Add(VerbRun.Option("if-uncertain", choice));
        if (isDryRun) words.Add("--dry-run");
        else request.Context.RequestAborted = CancellationToken.None; // A confirmed undo goes on if its client leaves.
        List<UndoDocument.Line> lines = [];
        long conflicts = 0, others = 0, omitted = 0;
        var outcome = await RunAsync(request, new(words, "--into"), Take, WhyEnd).ConfigureAwait(false);
        if (isDryRun && data is { MayWrite: true, MissingRules: [_, ..] rules })
        {
            string warning = $"the user {request.Caller.Name} lacks the ACL rules `{string.Join(' ', rules)}`, which some types and large "
                + "values need. The undo would stop at the first such key, and a user with those rules can go on from there";
            outcome = outcome with { Notes = [.. outcome.Notes, warning] };
        }

        return new(outcome, [.. lines], omitted);

        // The guard ends a request by aborting it, which a confirmed undo does not notice.
        string? WhyEnd() => request.Caller.IsValid() && request.Caller.Has(Right.Keys) ? null : "the caller is no longer admitted";

        void Take(string text)
        {
            // A process that is killed may leave half a line.
            if (text is not ['{', .., '}']) return;
            var line = ApiJson.Read<UndoDocument.Line>(Encoding.UTF8.GetBytes(text));
            if (line.State is null || (line.State == "conflict" ? ++conflicts : ++others) <= RowsMax) lines.Add(line);
            else omitted++;
        }
    }

    private static string[] Time(ConsoleRequest request, string name) => request.Number(name) switch
    {
        0 => [],
        var micros when micros < DateTimeOffset.MaxValue.ToUnixTimeSeconds() * 1_000_000 =>
            [VerbRun.Option(name, RestorePlanner.Moment(micros))],
        _ => throw ConsoleRequest.Invalid($"{name}: expected µs since 1970"),
    };

    private Task<VerbOutcome> RunAsync(ConsoleRequest request, VerbOrder order, Action<string> takeLine, Func<string?> whyEnd) =>
        archive.LendAsync(request, loan =>
        {
            var run = new VerbRun(request, start) { WhyEnd = bytes => whyEnd() ?? archive.WhyNoRoom(0, bytes) };
            return run.RunAsync(order with { Words = [.. order.Words, .. loan.Options], Archive = loan.Access }, takeLine);
        });
}
