using System.Net;
using System.Net.Http.Json;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Sqlite;

internal sealed record DatabaseStatus(string? Path, string? Lease, long Generation, long Txid, string ReplicaPath, long ReplicaTxid);

internal sealed record FoundWriter(Member Node, string Path, string Lease, long Generation);

/// <summary>The HTTP routes of the database "app".</summary>
internal static class SqliteApi
{
    public const string Setting = "cluster.sqlite.databases=[app]";

    public static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(20) };

    public static string UrlOf(Member node) => $"http://127.0.0.1:{node.HttpPort}/api/sqlite/app";

    public static async Task<DatabaseStatus> StatusAsync(Member node) => (await Http.GetFromJsonAsync<DatabaseStatus>(UrlOf(node)))!;

    /// <summary>The transaction id, or null if the lease has ended.</summary>
    public static async Task<long?> SyncAsync(FoundWriter writer)
    {
        using var reply = await Http.PostAsync($"{UrlOf(writer.Node)}/sync?lease={writer.Lease}", null);
        if (reply.StatusCode == HttpStatusCode.Conflict) return null;
        return (await reply.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<DatabaseStatus>())!.Txid;
    }

    public static async Task<FoundWriter?> FindWriterAsync(IEnumerable<Member> nodes)
    {
        foreach (var node in nodes)
            if (await StatusAsync(node) is { Path: { } path, Lease: { } lease } status) return new(node, path, lease, status.Generation);
        return null;
    }

    /// <summary>Repeats an idempotent statement until it is acknowledged.</summary>
    public static async Task<(FoundWriter Writer, long Txid)> WriteAsync(IEnumerable<Member> nodes, string sql)
    {
        (FoundWriter, long) result = default;
        await Poll.UntilAsync("a write is acknowledged", async () =>
        {
            if (await FindWriterAsync(nodes) is not { } writer) return "no writer";
            using (var file = new SqliteFile(writer.Path)) file.Run(sql);
            if (await SyncAsync(writer) is not { } txid) return "the lease has ended";
            result = (writer, txid);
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
}
