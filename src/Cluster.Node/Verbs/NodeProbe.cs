using System.Net.Sockets;
using Akka.Actor;
using Cluster.Shards.Topology;
using ClusterConnections;

namespace Cluster.Node.Verbs;

/// <summary>Checks whether anything listens at a node's addresses.</summary>
internal static class NodeProbe
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>Probes all nodes concurrently and returns the first reachable address of each.</summary>
    public static async Task<IReadOnlyList<(NodeEntry Node, string Address)>> FindAsync(
        IEnumerable<NodeEntry> nodes, CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(nodes.Select(node => FindAsync(node, cancellation))).ConfigureAwait(false);
        return [.. answers.Where(static answer => answer.Address.Length > 0)];
    }

    private static async Task<(NodeEntry Node, string Address)> FindAsync(NodeEntry node, CancellationToken cancellation)
    {
        var remoting = Address.Parse(node.Remote);
        string[] addresses = [$"{remoting.Host}:{remoting.Port}", node.Resp, node.Http];
        bool[] answers = await Task.WhenAll(addresses.Select(address => AnswersAsync(address, cancellation))).ConfigureAwait(false);
        int first = Array.IndexOf(answers, true);
        return (node, first < 0 ? "" : addresses[first]);
    }

    private static async Task<bool> AnswersAsync(string address, CancellationToken cancellation)
    {
        var (host, port) = HostAndPort.Parse(address);
        if (host.Length == 0 || port == 0) return false;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        patience.CancelAfter(Patience);
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(host, port, patience.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is SocketException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
            return false;
        }
    }
}
