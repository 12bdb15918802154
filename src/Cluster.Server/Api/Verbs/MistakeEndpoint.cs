using System.Buffers.Text;
using System.Text;
using Cluster.Archive.Restore;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http.Features;

namespace Cluster.Server.Api.Verbs;

/// <param name="Found">With only the newest changes and commits. Absent if the search has failed.</param>
/// <param name="Omitted">The earlier ones that are left out.</param>
/// <param name="MayUndo">The caller's rules seem to allow an undo of that data.</param>
internal sealed record MistakesDocument(VerbOutcome Outcome, bool MayUndo, int Omitted = 0, FindDocument? Found = null);

/// <param name="Lines">Of `archive undo --json`: the first items, the first conflicts, and the totals.</param>
/// <param name="Omitted">The items that are left out.</param>
/// <param name="Conflicts">Of a preview, for the body of the undo. Absent if there are too many.</param>
internal sealed record UndoDocument(VerbOutcome Outcome, UndoDocument.Line[] Lines, long Omitted, string? Conflicts = null) : IRunOutcome
{
    /// <summary>Those of a run that has not reached its end are in its problem.</summary>
    public string[] FindNotes() => Outcome.ExitCode == 0 || Array.Exists(Lines, line => line.IsLast == true) ? Outcome.Notes : [];

    public string? FindProblem() => Outcome.ExitCode == 0 ? null
        : Array.Find(Lines, line => line.IsLast == true)?.Text ?? $"{Outcome.DescribeFailure()}. The next undo goes on from there";

    /// <summary>An item has the first three fields, and a remark the others.</summary>
    /// <param name="IsLast">Only an undo that has run to its end has such a line.</param>
    public sealed record Line(
        string? State = null, string? Item = null, string? Reason = null, string? Text = null, Dictionary<string, long>? Totals = null,
        bool? IsLast = null);
}

/// <param name="Conflicts">As the preview has returned them: a <see cref="ConflictSet"/> in Base64.</param>
internal sealed record UndoRequest(string Conflicts);

/// <summary>`archive find` and `archive undo` for callers on HTTP.</summary>
internal sealed class MistakeEndpoint(OwnArchive archive, StartVerb? start, int databases)
{
    public const string FindPath = "/api/archive/find", UndoPath = "/api/archive/undo";

    private const int RowsMax = 200, FoundCharactersMax = 8 << 20, BodyBytesMax = 2 << 20;
    private const string TooMany = "the period has too many changes: choose a shorter one, or name less data";

    public async Task<MistakesDocument> FindAsync(ConsoleRequest request)
    {
        var data = ArchivedData.Of(request, databases);
        var output = new StringBuilder();
        int characters = 0;
        var order = new VerbOrder(["archive", "find", "--json", .. data.Options, .. Time(request, "since"), .. Time(request, "until")]);
        var outcome = await archive.LendAsync(request, loan => RunAsync(request, loan, order, Take, WhyEnd)).ConfigureAwait(false);
        if (characters > FoundCharactersMax) return new(new(ExitCode: null, [TooMany]), data.MayWrite);
        if (outcome.ExitCode is not (0 or 1) || characters == 0) return new(outcome, data.MayWrite);
        var all = ApiJson.Read<FindDocument>(Encoding.UTF8.GetBytes(output.ToString()));
        var newest = all with { Changes = [.. all.Changes.TakeLast(RowsMax)], Commits = [.. all.Commits.TakeLast(RowsMax)] };
        return new(outcome, data.MayWrite, all.Changes.Length + all.Commits.Length - newest.Changes.Length - newest.Commits.Length, newest);

        string? WhyEnd() => characters > FoundCharactersMax ? TooMany : null;

        void Take(string line)
        {
            if (characters <= FoundCharactersMax) characters = output.Append(line).Length;
        }
    }

    public async Task<UndoDocument> PreviewAsync(ConsoleRequest request)
    {
        var data = ArchivedData.Of(request, databases);
        string[] words = [.. UndoWords(request, data), "--dry-run"];
        var conflicts = new ConflictSet();
        var preview = await archive.LendAsync(request, loan => RunUndoAsync(request, loan, words, conflicts)).ConfigureAwait(false);
        List<string> notes = [.. preview.Outcome.Notes];
        if (data is { MayWrite: true, MissingRules: [_, ..] rules })
        {
            notes.Add($"the user {request.Caller.Name} lacks the ACL rules `{string.Join(' ', rules)}`, which some types and large "
                + "values need. The undo would stop at the first such key, and a user with those rules can go on from there");
        }

        return preview with
        {
            Outcome = preview.Outcome with { Notes = [.. notes] },
            Conflicts = conflicts.IsFull ? null : Convert.ToBase64String(conflicts.ToBytes()),
        };
    }

    public async Task<UndoDocument> UndoAsync(ConsoleRequest request)
    {
        string[] words = UndoWords(request, ArchivedData.Of(request, databases));
        byte[] previewed = await ReadConflictsAsync(request).ConfigureAwait(false);
        return await archive.LendAsync(request, async loan =>
        {
            string file = Path.Combine(loan.Folder, "conflicts");
            await File.WriteAllBytesAsync(file, previewed).ConfigureAwait(false);
            return await RunUndoAsync(request, loan, [.. words, $"--keep-conflicts={file}"], found: null).ConfigureAwait(false);
        }).ConfigureAwait(false);
    }

    private static string[] UndoWords(ConsoleRequest request, ArchivedData data)
    {
        List<string> words = ["archive", "undo", "--json", .. data.Options];
        request.Require("TIME");
        foreach (string name in (string[])["since", "until"])
            words.Add(Time(request, name) is [var option] ? option : throw ConsoleRequest.Invalid($"the parameter {name} is missing"));
        if (request.Context.Query("if-uncertain") is { } choice) words.Add(VerbRun.Option("if-uncertain", choice));
        return [.. words];
    }

    /// <summary>A request without a body has had no preview.</summary>
    private static async Task<byte[]> ReadConflictsAsync(ConsoleRequest request)
    {
        var features = request.Context.Features;
        if (features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }) return [];
        features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize = BodyBytesMax;
        var body = await request.ReadAsync<UndoRequest>("conflicts", BodyBytesMax).ConfigureAwait(false);
        return Base64.IsValid(body.Conflicts, out int length) && length % sizeof(long) == 0
            ? Convert.FromBase64String(body.Conflicts)
            : throw ConsoleRequest.Invalid("conflicts: expected that field of the preview");
    }

    private static string[] Time(ConsoleRequest request, string name) => request.Number(name) switch
    {
        0 => [],
        var micros when micros < DateTimeOffset.MaxValue.ToUnixTimeSeconds() * 1_000_000 =>
            [VerbRun.Option(name, RestorePlanner.Moment(micros))],
        _ => throw ConsoleRequest.Invalid($"{name}: expected µs since 1970"),
    };

    /// <param name="found">Gets the conflicts, also those that the reply leaves out.</param>
    private async Task<UndoDocument> RunUndoAsync(ConsoleRequest request, ArchiveLoan loan, string[] words, ConflictSet? found)
    {
        List<UndoDocument.Line> lines = [];
        long conflicts = 0, others = 0, omitted = 0;
        var outcome = await RunAsync(request, loan, new(words, "--into"), Take).ConfigureAwait(false);
        return new(outcome, [.. lines], omitted);

        void Take(string text)
        {
            // A process that is killed may leave half a line.
            if (text is not ['{', .., '}']) return;
            var line = ApiJson.Read<UndoDocument.Line>(Encoding.UTF8.GetBytes(text));
            if (line is { State: "conflict", Item: { } item }) found?.Add(item);
            if (line.State is null || (line.State == "conflict" ? ++conflicts : ++others) <= RowsMax) lines.Add(line);
            else omitted++;
        }
    }

    private Task<VerbOutcome> RunAsync(
        ConsoleRequest request, ArchiveLoan loan, VerbOrder order, Action<string> takeLine, Func<string?>? whyEnd = null)
    {
        var run = new VerbRun(request, start)
        {
            WhyEnd = bytes => loan.Deadline.IsCancellationRequested ? OwnArchive.TooLong : whyEnd?.Invoke() ?? archive.WhyNoRoom(0, bytes),
        };
        return run.RunAsync(order with { Words = [.. order.Words, .. loan.Options], Archive = loan.Access }, takeLine);
    }
}
