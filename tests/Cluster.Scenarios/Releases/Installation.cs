using System.Text;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Sqlite;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Releases;

/// <summary>One build with a folder and a node, on which it runs <see cref="Scripts"/>.</summary>
internal sealed class Installation : IDisposable
{
    private readonly Folder _folder = new();
    private readonly PastRelease? _release;
    private readonly Dictionary<string, string> _values;
    private NodeProcess? _replicator;

    /// <param name="release">Null for this build.</param>
    /// <param name="defaults">As a definition.</param>
    public Installation(PastRelease? release, string defaults)
    {
        _release = release;
        Node = new("one", PathOf("node"), 0, defaults, "cluster.shards=1", $"cluster.archive.url={PathOf("archive")}", SqliteApi.Setting)
        {
            Program = release?.Program,
        };
        _values = new()
        {
            ["DIR"] = _folder.Path,
            ["FIXTURES"] = Repository.Path("tests/fixtures"),
            ["FROM"] = defaults == Member.OlderDefaults ? "&from=1" : "", // the set refuses a slot that cannot begin there
            ["HTTP"] = $"127.0.0.1:{Node.HttpPort}",
            ["RESP"] = $"127.0.0.1:{Node.RespPort}",
            ["REPLICATOR"] = $"127.0.0.1:{Ports.Take()}",
        };
    }

    public Member Node { get; }

    public string PathOf(string file) => Path.Join(_folder.Path, file);

    /// <summary>Starts the node with an archived key and a database.</summary>
    public async Task StartNodeAsync()
    {
        await Node.StartAsync();
        using (var client = Node.Connect()) Assert.True((await client.AnswerAsync("SET", "greeting", "hello")).IsOk);
        var (writer, txid) = await SqliteApi.WriteAsync([Node], "CREATE TABLE IF NOT EXISTS t AS SELECT 7 AS v");
        await SqliteApi.ReplicaAsync(Node, txid);
        await ArchiveCommand.HasCaughtUpAsync(Node);
        await File.WriteAllTextAsync(PathOf("people.json"), """{"_id": 1, "age": 36}""" + "\n" + """{"_id": 2, "age": 41}""");
        _values["LEASE"] = writer.Lease;
    }

    /// <summary>Replicates app.db, in place of the previous replicator.</summary>
    public async Task StartReplicatorAsync(PastRelease? release, string syncInterval = "1s")
    {
        _replicator?.Dispose();
        await File.AppendAllTextAsync(PathOf("app.db"), "");
        using (var file = new SqliteFile(PathOf("app.db"))) file.Run("PRAGMA journal_mode = wal; CREATE TABLE IF NOT EXISTS t(v)");
        await File.WriteAllTextAsync(PathOf("litestream.yml"), Expand($$"""
            addr: "@REPLICATOR"
            socket: { enabled: true, path: "@DIR/socket" }
            dbs: [{ path: "@DIR/app.db", replica: { path: "@DIR/replica", sync-interval: {{syncInterval}} } }]
            """));
        _replicator = NodeProcess.Start(Node.Log, null, release?.Program, ["sqlite", "replicate", "-config", PathOf("litestream.yml")]);
        await Poll.UntilAsync("the replicator has synced", async () =>
            await CallAsync("sqlite sync -wait -socket @DIR/socket @DIR/app.db", release) is (false, _, var text) ? text : null,
            Poll.Seldom);
    }

    /// <summary>Returns the facts of all lines.</summary>
    /// <param name="client">Its program runs the command lines, in place of this installation's own.</param>
    public async Task<List<string>> RunAsync(string script, PastRelease? client = null)
    {
        client ??= _release;
        List<string> facts = [];
        foreach (string line in script.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (line.Split(' ') is ["since", var version])
            {
                if (client is not null && Version.Parse(client.Version) < Version.Parse(version)) break;
                continue;
            }

            string call = line.TrimStart('=', '!', ' ');
            var (isSuccess, status, text) = await CallAsync(call, client);
            // A release only gives the expected answer, and keeps its faults: a search of 0.3.0 fails if tails are merged meanwhile.
            if (_release is not null && !isSuccess && line[0] != '!') (isSuccess, status, text) = await CallAsync(call, client);
            Assert.True(isSuccess == (line[0] != '!'), $"{client?.Version ?? "this build"}: {line}: {status} {text}");
            facts.AddRange(Facts.Of(text.Replace(_folder.Path, "@DIR"), line[0] == '=').Prepend(status).Select(fact => $"{line}: {fact}"));
        }

        return facts;
    }

    /// <summary>Sends a request, or runs a command line with the program of a release or of this build.</summary>
    public async Task<(bool IsSuccess, string Status, string Text)> CallAsync(string line, PastRelease? release = null)
    {
        if (char.IsLower(line[0]))
        {
            using var process = NodeProcess.Start(Node.Log, null, release?.Program, line.Split(' ').Select(Expand));
            int code = await process.ExitCodeAsync();
            return (code == 0, $"exit code {code}", string.Join('\n', code == 0 ? process.Output : [.. process.Errors, .. process.Output]));
        }

        string[] words = Expand(line).Split(' ', 3);
        using var request = new HttpRequestMessage(new(words[0]), $"http://{(words[1][0] == '/' ? _values["HTTP"] : "")}{words[1]}");
        if (words is [_, _, var body]) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        using var reply = await SqliteApi.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        string status = $"{(int)reply.StatusCode} {reply.Content.Headers.ContentType?.MediaType}";
        return (reply.IsSuccessStatusCode, status, await ReadAsync(reply.Content).WaitAsync(Poll.Patience));
    }

    public void Dispose()
    {
        _replicator?.Dispose();
        Node.Dispose();
        _folder.Dispose();
    }

    /// <summary>A change feed never ends, so it is read until it has caught up.</summary>
    private static async Task<string> ReadAsync(HttpContent content)
    {
        using var reader = new StreamReader(await content.ReadAsStreamAsync());
        List<string> lines = [];
        while (await reader.ReadLineAsync() is { } line)
        {
            lines.Add(line);
            if (line.Contains("\"upTo\":") && lines.Count > 1 && content.Headers.ContentType?.MediaType == "application/x-ndjson") break;
        }

        return string.Join('\n', lines);
    }

    private string Expand(string text) => Regex.Replace(text, "@([A-Z]+)", name => _values[name.Groups[1].Value]);
}
