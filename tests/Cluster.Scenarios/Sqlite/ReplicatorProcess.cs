using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Sqlite;

/// <summary>`sqlite replicate` with a control socket, over all its starts.</summary>
internal sealed class ReplicatorProcess(string socket, params string[] arguments) : IDisposable
{
    private NodeProcess? _process;

    public NodeLog Log { get; } = new("replicator");

    public NodeProcess Process => _process!;

    public Task StartAsync(params string[] flags)
    {
        _process?.Dispose();
        _process = NodeProcess.Start(Log, ["sqlite", "replicate", "-socket", socket, .. flags, .. arguments]);
        return PrintsAsync("ready, ");
    }

    public Task PrintsAsync(string text) => Process.LinesAsync(text, lines => lines.Any(line => line.Contains(text)));

    /// <summary>The transaction that `sync -wait` confirmed. Null if it reported a failure.</summary>
    public async Task<ulong?> TrySyncAsync(string database)
    {
        using var connection = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await connection.ConnectAsync(new UnixDomainSocketEndPoint(socket));
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = (_, _) => new(new NetworkStream(connection)) };
        using var client = new HttpClient(handler);
        using var response = await client.PostAsJsonAsync("http://localhost/sync", new { path = database, wait = true });
        string reply = await response.Content.ReadAsStringAsync();
        Log.Note(reply.Trim());
        return (ulong?)JsonNode.Parse(reply)!["replicated_txid"];
    }

    public void Dispose() => _process?.Dispose();
}
