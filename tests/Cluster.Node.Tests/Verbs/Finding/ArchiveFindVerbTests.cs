using System.Text.Json;
using System.Text.RegularExpressions;
using Cluster.Node.Tests.Support;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Verbs.Finding;

/// <summary>`archive find` on the archive of a real node with three shards.</summary>
[Trait("Tier", "3"), Trait("Platform", "Linux")]
public sealed partial class ArchiveFindVerbTests(ITestOutputHelper output) : IDisposable
{
    private const string Partition = "journal:shop:{18}";

    private readonly TemporaryFolder _folder = new();
    private readonly HttpClient _http = new();
    private NodeProcess? _node;
    private LineClient _redis = null!;

    private string Url => Path.Combine(_folder.Path, "archive");

    public void Dispose()
    {
        _redis?.Dispose();
        _node?.Dispose();
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact, Trait("Guarantee", "G44")]
    public async Task Mistakes_of_every_kind_are_found_with_restorable_times_right_after_a_stop()
    {
        await StartAsync();
        await MakeMistakesInDocumentsAsync();
        await MakeMistakesInRowsAsync();
        await MakeMistakesInEventsAsync();
        for (int i = 0; i < 9; i++) Assert.Equal("+OK", await _redis.CallAsync($"SET user:{i} name"));
        Assert.Equal(":1", await _redis.CallAsync("DEL user:7"));
        Assert.Equal("+OK", await _redis.CallAsync("FLUSHALL"));
        _node!.Send(Signal.Terminate);
        Assert.Equal(0, await _node.ExitCodeAsync());

        string flush = await FindAsync("--command FLUSHALL", "FLUSHALL", "FLUSHALL", "FLUSHALL");
        string[] times = [.. Moment().Matches(flush).Select(match => match.Value)];
        Assert.Contains($"archive undo --since {times[0]} --until {times[2]} --keys '*' …", flush);
        await FindAsync(
            "--keys user:[7]", "1 key written: user:7", "1 key deleted or expired: user:7", "FLUSHALL", "FLUSHALL", "FLUSHALL");

        string[] orders =
        [
            "orders: 3 documents inserted", "orders: 1 document updated", "orders: 1 document deleted",
            "collection orders dropped, with 2 documents",
        ];
        string drop = await FindAsync("--bucket shop", [.. orders, "notes: 1 document inserted"]);
        string dropped = Moment().Matches(drop)[3].Value;
        Assert.Contains($"archive undo --since {dropped} --until {dropped} --bucket shop …", drop);
        await FindAsync($"--bucket shop --collection orders --since {dropped}", orders[3]);
        await FindAsync("--bucket old", "2 documents inserted", "bucket deleted, with 2 documents", "1 document inserted");
        var deletions = JsonElement.Parse(await RunAsync(0, "find --bucket old --json")).GetProperty("changes").EnumerateArray();
        Assert.Equal("delete", Assert.Single(deletions).GetProperty("change").GetString());

        string[] rows = ["table t created, with 0 rows", "t: 400 rows inserted", "t: 100 rows deleted", "table t dropped, with 300 rows"];
        string all = await FindAsync("--sqlite app", [.. rows[..3], "table u created, with 0 rows", rows[3], "database deleted, until T"]);
        await FindAsync($"--sqlite app --table T --since {Moment().Matches(all)[1].Value}", [.. rows[1..], "database deleted, until T"]);

        string deleted = "actor cart: 200 events deleted, numbers 1 to 200, until T";
        await FindAsync("--journal shop", deleted, "journal dropped, with 105 events, until T");
        await FindAsync("--journal shop --actor other", "journal dropped, with 5 events of actor other, until T");
    }

    [Fact]
    public async Task After_a_kill_only_restorable_times_are_printed()
    {
        // Rests then lag by four seconds, so the kill comes before the idle shards have reached the change.
        await StartAsync("cluster.max-clock-skew=2s");
        Assert.Equal("+OK", await _redis.CallAsync("SET order paid"));
        await ReachNowAsync();
        Assert.Equal(":1", await _redis.CallAsync("DEL order"));
        var deleted = DateTime.UtcNow;
        await Poll.UntilAsync("it is uploaded", () => Directory.EnumerateFiles(Url, "*.side", SearchOption.AllDirectories).Any(IsNewer));
        _node!.Send(Signal.Kill);

        string found = await RunAsync(0, "find --key order");
        Assert.Contains("to restore the state before the last change", found);
        await AssertTimesAreRestorableAsync(found);

        bool IsNewer(string file) => File.GetLastWriteTimeUtc(file) > deleted;
    }

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT[\d:.]+Z")]
    private static partial Regex Moment();

    private async Task StartAsync(params string[] definitions)
    {
        string[] settings = ["cluster.shards=3", "cluster.write-timeout=30s", $"cluster.archive.url={Url}", .. definitions];
        _node = NodeProcess.StartNode(Path.Combine(_folder.Path, "data"), settings);
        var ready = await _node.ReadyAsync();
        _http.BaseAddress = new Uri($"http://{ready.Http}/api/");
        _redis = await LineClient.ConnectAsync(ready.Resp);
    }

    private async Task ReachNowAsync()
    {
        string[] restore = ["archive", "restore", "--from", Url, "--time", $"{DateTime.UtcNow:O}", "--dry-run"];
        Assert.Equal("+OK", await _redis.CallAsync("CLUSTER ARCHIVE ADVANCE"));
        await Poll.UntilAsync("this moment is archived", async () =>
        {
            var text = new StringWriter();
            return await ClusterProgram.RunAsync(restore, text, text) == 0 ? null : text.ToString();
        });
    }

    private async Task MakeMistakesInDocumentsAsync()
    {
        await SendAsync("POST buckets/shop/insert", "{'collection':'orders','documents':[{'_id':1},{'_id':2},{'_id':3}]}");
        await SendAsync("POST buckets/shop/update", "{'collection':'orders','filter':{'_id':1},'update':{'$set':{'n':1}}}");
        await SendAsync("POST buckets/shop/delete", "{'collection':'orders','filter':{'_id':2}}");
        await SendAsync("POST buckets/shop/drop-collection", "{'collection':'orders'}");
        await SendAsync("POST buckets/shop/insert", "{'collection':'notes','documents':[{'_id':1}]}");
        await SendAsync("POST buckets/old/insert", "{'documents':[{'_id':1},{'_id':2}]}");
        await SendAsync("DELETE buckets/old");
        await SendAsync("POST buckets/old/insert", "{'documents':[{'_id':1}]}");
    }

    private async Task MakeMistakesInRowsAsync()
    {
        await SendAsync("PUT sqlite/app");
        string[] statements =
        [
            "CREATE TABLE t(id INTEGER PRIMARY KEY, v)",
            // This transaction takes several records.
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400) INSERT INTO t SELECT i, randomblob(3000) FROM n",
            "DELETE FROM t WHERE id % 4 = 0", "CREATE TABLE u(n)", "DROP TABLE t",
        ];
        foreach (string sql in statements)
        {
            string body = $"{{'requests':[{{'type':'execute','stmt':{{'sql':'{sql}'}}}},{{'type':'close'}}]}}";
            Assert.DoesNotContain("\"error\"", await SendAsync("POST sqlite/app/v3/pipeline", body));
        }

        await SendAsync("DELETE sqlite/app");
    }

    private async Task MakeMistakesInEventsAsync()
    {
        foreach (var (actor, count) in new[] { ("cart", 300), ("other", 5) })
        {
            string events = string.Join(' ', Enumerable.Range(1, count).Select(number => $"{number} 0 an-event-with-a-body"));
            Assert.Equal("*1", await _redis.CallAsync($"JOURNAL.APPEND {Partition} 0 {actor} {count} {events}"));
            await _redis.LineAsync();
        }

        Assert.Equal(":128", await _redis.CallAsync($"JOURNAL.TRIM {Partition} cart 200"));
        Assert.Equal(":200", await _redis.CallAsync($"JOURNAL.TRIM {Partition} cart 200"));
        await SendAsync("DELETE journals?journal=shop");
    }

    private async Task<string> SendAsync(string line, string body = "")
    {
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), line.Split(' ')[1]);
        request.Content = new StringContent(body.Replace('\'', '"'), null, "application/json");
        using var reply = await _http.SendAsync(request);
        string text = await reply.Content.ReadAsStringAsync();
        Assert.True(reply.IsSuccessStatusCode, $"{line}: {text}");
        return text;
    }

    /// <param name="expected">The text of each change, with T in place of a time.</param>
    private async Task<string> FindAsync(string options, params string[] expected)
    {
        string found = await RunAsync(0, $"find {options}");
        output.WriteLine(found);
        var changes = found.ReplaceLineEndings("\n").Split('\n').Select(line => line.Split("  ")).Where(columns => columns.Length == 4);
        Assert.Equal(expected, changes.Select(columns => Moment().Replace(columns[3], "T")));
        Assert.Contains("cluster archive undo --since", found);
        await AssertTimesAreRestorableAsync(found);
        return found;
    }

    private async Task AssertTimesAreRestorableAsync(string found)
    {
        foreach (string time in Moment().Matches(found).Select(match => match.Value).Distinct())
            await RunAsync(0, $"restore --time {time} --dry-run");
    }

    private async Task<string> RunAsync(int expected, string arguments)
    {
        var text = new StringWriter();
        int code = await ClusterProgram.RunAsync(["archive", .. arguments.Split(' '), "--from", Url], text, text);
        Assert.True(code == expected, $"{arguments}: exit code {code}: {text}");
        return text.ToString();
    }
}
