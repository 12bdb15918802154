using Cluster.Scenarios.Clients;
using Xunit;

namespace Cluster.Twins.Redis;

/// <summary>Two clients of the emptied cluster, at different nodes, and two of the emptied reference. Odd seeds speak RESP3.</summary>
internal sealed class Clients : IDisposable
{
    private const int WordsShown = 12;

    public Clients(Run run)
    {
        Peer = [LogIn(new(run.PeerPort), run), LogIn(new(run.PeerPort), run)];
        Here = [Connect(run.Servers, run.Seed, run), Connect(run.Servers, run.Seed + 1, run)];
        Assert.Equal("+OK", Peer[0].Call("FLUSHALL"));
        Assert.Equal("+OK", Here[0].Call("FLUSHALL"));
    }

    public RawConnection[] Peer { get; }

    public RawConnection[] Here { get; }

    public static RawConnection Connect(Servers servers, int node, Run run) =>
        LogIn(new(servers.From(node).First().RespPort, servers.Secure), run);

    public static string Show(string[] command) =>
        string.Join(' ', command.Take(WordsShown).Select(word => word.Length > 80 ? $"{word[..8]}…" : word)).ReplaceLineEndings("|")
        + (command.Length > WordsShown ? $" and {command.Length - WordsShown} words" : "");

    public List<(string[] Command, string Expected, string Actual)> Send(int client, string[][] pipeline)
    {
        Peer[client].Send(pipeline);
        Here[client].Send(pipeline);
        return [.. pipeline.Select(command => (command, Reply(Peer[client]), Reply(Here[client])))];
    }

    public void Dispose()
    {
        foreach (var connection in Peer.Concat(Here)) connection.Dispose();
    }

    /// <summary>Each server names its own limit of a string.</summary>
    private static string Reply(RawConnection connection) =>
        connection.Receive().Replace("size (64 MiB, or 536870912 bits)", "size (proto-max-bulk-len)", StringComparison.Ordinal);

    private static RawConnection LogIn(RawConnection connection, Run run)
    {
        Assert.Contains("proto", connection.Call("HELLO", $"{2 + (run.Seed % 2)}", "AUTH", Servers.User, Servers.Password));
        return connection;
    }
}
