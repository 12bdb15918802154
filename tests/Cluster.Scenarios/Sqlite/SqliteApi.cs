using System.Net.Http.Json;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Sqlite;

internal sealed record DatabaseStatus(string Role, long Generation, long Txid, string ReplicaPath, long ReplicaTxid);

internal sealed record FoundWriter(Member Node, long Generation);

/// <summary>The HTTP routes of the database "app".</summary>
internal static class SqliteApi
{
    public const string Setting = "cluster.sqlite.databases=[app]";

    public static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(20) };

    private static readonly object Close = new { type = "close" };

    public static string UrlOf(Member node) => $"http://127.0.0.1:{node.HttpPort}/api/sqlite/app";

    public static async Task<DatabaseStatus> StatusAsync(Member node) => (await Http.GetFromJsonAsync<DatabaseStatus>(UrlOf(node)))!;

    /// <summary>Runs statements that SQLite must accept, and returns the transaction id that has them.</summary>
    /// <exception cref="HttpRequestException">They are not acknowledged.</exception>
    public static async Task<long> RunAsync(Member node, string sql) =>
        (await SendAsync(node, new { type = "sequence", sql })).GetProperty("txid").GetInt64();

    /// <summary>The first value of the first row.</summary>
    public static async Task<string?> QueryAsync(Member node, string sql)
    {
        var reply = await SendAsync(node, new { type = "execute", stmt = new { sql } });
        var first = reply.GetProperty("results")[0].GetProperty("response").GetProperty("result").GetProperty("rows")[0][0];
        return first.TryGetProperty("value", out var value) ? value.ToString() : null;
    }

    public static async Task<FoundWriter?> FindWriterAsync(IEnumerable<Member> nodes)
    {
        foreach (var node in nodes)
            if (await StatusAsync(node) is { Role: "writer" } status) return new(node, status.Generation);
        return null;
    }

    /// <summary>Repeats idempotent statements until they are acknowledged.</summary>
    public static async Task<(FoundWriter Writer, long Txid)> WriteAsync(IEnumerable<Member> nodes, string sql)
    {
        (FoundWriter, long) result = default;
        await Poll.UntilAsync("a write is acknowledged", async () =>
        {
            if (await FindWriterAsync(nodes) is not { } writer) return "no writer";
            result = (writer, await RunAsync(writer.Node, sql));
            return null;
        });
        return result;
    }

    /// <summary>Waits until the node's replica file has the transaction, and returns its path.</summary>
    public static async Task<string> ReplicaAsync(Member node, long txid)
    {
        DatabaseStatus? status = null;
        await Poll.UntilAsync($"the replica file of {node.Name} has transaction {txid}", async () =>
        {
            status = await Http.GetFromJsonAsync<DatabaseStatus>($"{UrlOf(node)}?txid={txid}");
            return null;
        });
        return status!.ReplicaPath;
    }

    private static async Task<JsonElement> SendAsync(Member node, object request)
    {
        using var response = await Http.PostAsJsonAsync($"{UrlOf(node)}/v3/pipeline", new { requests = (object[])[request, Close] });
        var reply = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        var outcome = reply.GetProperty("results")[0];
        Assert.True(outcome.GetProperty("type").GetString() == "ok", outcome.ToString());
        return reply;
    }
}
