using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Corpus;

/// <summary>Compares what a node of this build answers with what a release has answered.</summary>
internal static class Answers
{
    /// <summary>The test's own keys begin with this.</summary>
    public const string NewKeys = "new:";

    /// <param name="fromReplica">Reads the node's own copy of the keys, also where it does not lead.</param>
    public static async Task CompareAsync(CorpusNode node, IEnumerable<Question> questions, bool fromReplica = false)
    {
        using var redis = await node.ConnectAsync(node.Administrator);
        using var http = node.HttpClientOf(node.Administrator);
        if (fromReplica) Assert.True((await redis.AnswerAsync("READONLY")).IsOk);
        List<string> differences = [];
        foreach (var question in questions)
            if (await (question.Command is null ? AskAsync(http, question) : AskAsync(redis, question)) is { } difference)
                differences.Add(difference);
        AssertNone(node, differences);
    }

    /// <summary>Whoever was refused still is. Whoever was allowed still is, unless HTTP was open to everybody.</summary>
    public static async Task CompareAccessAsync(CorpusNode node, Caller[] callers)
    {
        var anonymous = callers.Single(caller => caller.User is null);
        List<string> differences = [];
        foreach (var caller in callers)
        {
            using var redis = await node.ConnectAsync(caller);
            foreach (var (command, wasAllowed) in caller.Commands)
            {
                var reply = await redis.AnswerAsync(command.Split(' '));
                bool isRefused = reply.Kind == ReplyKind.Error && reply.Text.Split(' ')[0] is "NOAUTH" or "NOPERM";
                if (wasAllowed ? reply.Kind == ReplyKind.Error : !isRefused) Differs(caller, command, wasAllowed, reply);
            }

            using var http = node.HttpClientOf(caller);
            foreach (var (request, wasAllowed) in caller.Requests)
            {
                if (wasAllowed && anonymous.Requests[request]) continue;
                var (status, _) = await CorpusNode.SendAsync(http, request);
                if (wasAllowed ? status >= 300 : status is not (401 or 403)) Differs(caller, request, wasAllowed, status);
            }
        }

        AssertNone(node, differences);

        void Differs(Caller caller, string call, bool wasAllowed, object reply) =>
            differences.Add($"{call} was {(wasAllowed ? "allowed" : "refused")} to {caller.User}:{caller.Password}, and gets {reply}");
    }

    /// <summary>Each slot exists, and its consumer gets the changes that it has not read.</summary>
    public static async Task CompareSlotsAsync(CorpusNode node, StoredSlot[] slots)
    {
        string listed = (await node.GetAsync<JsonElement>("/api/slots")).Single().GetRawText();
        Assert.All(slots, slot => Assert.Contains($"\"{slot.Name}\"", listed));
        foreach (var slot in slots.Where(slot => slot.Kind != "archiver"))
        {
            Assert.NotEmpty(slot.Unread);
            string cursor = slot.Cursor is null ? "" : $"&cursor={slot.Cursor}";
            var lines = await node.GetAsync<FeedLine>($"/api/feeds/{slot.Name}?until=now{cursor}");
            Assert.All(lines, line => Assert.Null(line.Error));
            var changes = lines.Where(line => line.Op is not null).ToArray();
            if (slot.Unread.Any(change => change.Type is not null)) CompareResults(slot.Unread, changes);
            else Assert.Equal(ByKey(slot.Unread), ByKey(changes));
        }
    }

    /// <summary>The log of a feed of strings lacks the elements of collections, so a copy may replace some changes.</summary>
    private static void CompareResults(FeedLine[] unread, FeedLine[] changes)
    {
        foreach (var expected in unread.GroupBy(change => change.Key, (_, ofKey) => ofKey.Last()))
        {
            var last = changes.LastOrDefault(change => change.Key == expected.Key);
            if (last is null) Assert.True(expected.Op == "delete" && changes.Any(change => change.Op == "flush"), $"lost: {expected.Key}");
            else if (expected.Type is null && last.Op != "setrange") Assert.Equal(TextOf(expected), TextOf(last));
        }
    }

    /// <summary>Only the changes of one key have an order.</summary>
    private static IEnumerable<string> ByKey(FeedLine[] changes) => changes.OrderBy(change => change.Key).Select(TextOf);

    private static string TextOf(FeedLine change) => change.Op switch
    {
        "put" => $"{change.Db} {change.Key} set {change.Value}",
        "delete" => $"{change.Db} {change.Key} del ",
        _ => $"{change.Db} {change.Key} {change.Op} {string.Join(' ', change.Args ?? [])}",
    };

    private static async Task<string?> AskAsync(RespClient redis, Question question)
    {
        Assert.True((await redis.AnswerAsync("SELECT", $"{question.Database}")).IsOk);
        var reply = await redis.AnswerAsync(question.Command!);
        if (question.Command![0] == "KEYS" && reply.Items is { } keys)
            reply = reply with { Items = [.. keys.Where(key => !key.Text.StartsWith(NewKeys, StringComparison.Ordinal))] };
        var (expected, actual) = (TextOf(ReplyOf(question.Answer), question.Unordered), TextOf(reply, question.Unordered));
        return expected == actual ? null : Difference($"{string.Join(' ', question.Command)} in {question.Database}", expected, actual);
    }

    private static async Task<string?> AskAsync(HttpClient http, Question question)
    {
        var (status, text) = await CorpusNode.SendAsync(http, question.Request!, question.Body);
        string call = $"{question.Request} {question.Body}";
        if (status != question.Status) return $"{call}: {status} {text}";
        var actual = JsonSerializer.SerializeToElement(await CorpusNode.ValuesAsync<JsonElement>(text));
        return Has(actual, question.Answer) ? null : Difference(call, JsonSerializer.Serialize(question.Answer), actual.GetRawText());
    }

    private static Reply ReplyOf(JsonElement answer) => answer.ValueKind == JsonValueKind.Array
        ? new(ReplyKind.Array, "", [.. answer.EnumerateArray().Select(ReplyOf)])
        : new(ReplyKind.Bulk, answer.GetString()!);

    private static string TextOf(Reply reply, int unordered) => unordered > 0 && reply.Items is { } items
        ? string.Join(", ", items.Chunk(unordered).Select(group => string.Join(' ', group)).Order(StringComparer.Ordinal))
        : reply.ToString();

    private static bool Has(JsonElement actual, JsonElement expected) => (actual.ValueKind, expected.ValueKind) switch
    {
        (JsonValueKind.Object, JsonValueKind.Object) =>
            expected.EnumerateObject().All(property => actual.TryGetProperty(property.Name, out var value) && Has(value, property.Value)),
        (JsonValueKind.Array, JsonValueKind.Array) =>
            actual.GetArrayLength() == expected.GetArrayLength() && actual.EnumerateArray().Zip(expected.EnumerateArray(), Has).All(b => b),
        _ => JsonElement.DeepEquals(actual, expected),
    };

    private static string Difference(string call, string expected, string actual)
    {
        int from = Math.Max(0, expected.AsSpan().CommonPrefixLength(actual) - 40);
        return $"{call}, from character {from}:\n  expected {Excerpt(expected)}\n  actual   {Excerpt(actual)}";

        string Excerpt(string text) => text[from..Math.Min(text.Length, from + 200)];
    }

    private static void AssertNone(CorpusNode node, List<string> differences) =>
        Assert.True(differences.Count == 0, $"{node.Name} has {differences.Count} differences:\n{string.Join('\n', differences.Take(20))}");
}
