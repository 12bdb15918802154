using System.Globalization;
using System.Net;
using System.Text.Json;
using Cluster.Node.Tests.Support;
using Xunit;
using Folder = Cluster.Scenarios.Harness.Folder;

namespace Cluster.Node.Tests.Verbs.Sqlite.Rows;

/// <summary>One node with an archive, as a process. Its page logs soon merge their syncs, so only the archive has each of them.</summary>
public sealed class ArchivingNode : IAsyncLifetime
{
    private readonly Folder _folder = new();
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(3) };
    private NodeProcess _process = null!;

    public IPEndPoint Http { get; private set; } = null!;

    public IPEndPoint Resp { get; private set; } = null!;

    private string Archive => Path.Combine(_folder.Path, "archive");

    public async Task InitializeAsync()
    {
        _process = NodeProcess.StartNode(
            Path.Combine(_folder.Path, "data"), "cluster.shards=2", "cluster.write-timeout=60s", $"cluster.archive.url={Archive}",
            "cluster.archive.rpo-target=200ms", "cluster.sqlite.compaction-interval=1s", "cluster.sqlite.transaction-retention=1s");
        var ready = await _process.ReadyAsync();
        (Http, Resp) = (ready.Http, ready.Resp);
    }

    public Task DisposeAsync()
    {
        _http.Dispose();
        _process.Dispose();
        _folder.Dispose();
        return Task.CompletedTask;
    }

    public async Task CreateAsync(string database, string sql)
    {
        using (var response = await _http.PutAsync(UrlOf(database), null)) response.EnsureSuccessStatusCode();
        await RunAsync(database, sql);
    }

    public async Task DeleteAsync(string database)
    {
        using var response = await _http.DeleteAsync(UrlOf(database));
        response.EnsureSuccessStatusCode();
    }

    public async Task<bool> ExistsAsync(string database)
    {
        using var response = await _http.GetAsync(UrlOf(database));
        return response.StatusCode != HttpStatusCode.NotFound;
    }

    public async Task RunAsync(string database, string sql) => Assert.Null(await TryRunAsync(database, sql));

    /// <summary>Returns SQLite's error, or null.</summary>
    public async Task<string?> TryRunAsync(string database, string sql) =>
        (await SendAsync(database, new { type = "sequence", sql })).TryGetProperty("error", out var error) ? $"{sql}: {error}" : null;

    /// <summary>The first column of each row.</summary>
    public async Task<string[]> QueryAsync(string database, string sql)
    {
        var result = await SendAsync(database, new { type = "execute", stmt = new { sql } });
        Assert.False(result.TryGetProperty("error", out _), $"{sql}: {result}");
        var rows = result.GetProperty("response").GetProperty("result").GetProperty("rows").EnumerateArray();
        return [.. rows.Select(row => row[0].TryGetProperty("value", out var value) ? value.ToString() : "NULL")];
    }

    public async Task<JsonElement> SendAsync(string database, object request)
    {
        using var body = new StringContent(JsonSerializer.Serialize(new { requests = new[] { request, new { type = "close" } } }));
        using var response = await _http.PostAsync($"{UrlOf(database)}/v3/pipeline", body);
        string text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return JsonElement.Parse(text).GetProperty("results")[0];
    }

    /// <summary>The cluster's time in µs, which is after all writes so far and before all further ones.</summary>
    public async Task<string> NowAsync() =>
        (await Cluster.Node.Verbs.Recovery.ArchiveUndoVerb.TimeAtAsync($"{Resp}", default)).ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns the options that name the span of a mistake.</summary>
    public async Task<string[]> SpanOfAsync(Func<Task> mistake)
    {
        string since = await NowAsync();
        await mistake();
        return ["--since", since, "--until", await NowAsync()];
    }

    public Task<Outcome> UndoAsync(string database, string[] span, params string[] options) =>
        VerbAsync(["undo", "--into", $"{Resp}", "--sqlite", database, .. span, .. options]);

    public Task<Outcome> RestoreAsync(string database, string time, params string[] options) =>
        VerbAsync(["restore", "--into", $"{Resp}", "--sqlite", database, "--time", time, .. options]);

    public async Task<Outcome> VerbAsync(string[] arguments)
    {
        using StringWriter output = new(), errors = new();
        int code = await ClusterProgram.RunAsync(["archive", .. arguments, "--from", Archive], output, errors);
        return new(code, output.ToString().ReplaceLineEndings("\n"), errors.ToString());
    }

    private string UrlOf(string database) => $"http://{Http}/api/sqlite/{database}";

    public sealed record Outcome(int Code, string Output, string Errors)
    {
        /// <summary>The items of the lines with that state.</summary>
        public string[] Items(string state) =>
        [
            .. from line in Output.Split('\n')
            where line.StartsWith(state + " ", StringComparison.Ordinal)
            select line[state.Length..].TrimStart().Split(": ")[0],
        ];

        public Outcome Expect(int code, params string[] texts)
        {
            Assert.True(Code == code && texts.All(text => (Output + Errors).Contains(text, StringComparison.Ordinal)), ToString());
            return this;
        }
    }
}
