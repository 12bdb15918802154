using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Cluster.Sqlite.Client.Tests;

/// <summary>A proxy may frame a reply in other ways than a node does.</summary>
public sealed class BlockingHandlerTests
{
    private const string Head = "HTTP/1.1 400 Bad Request\r\n";

    [Theory]
    [InlineData(Head + "content-length: 5\r\n\r\nhello", "replied 400: hello")]
    [InlineData(Head + "Transfer-Encoding: chunked\r\n\r\n2;x=y\r\nhe\r\n3\r\nllo\r\n0\r\nA: b\r\n\r\n", "replied 400: hello")]
    [InlineData("HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.0 400 Bad\r\n\r\nhello", "replied 400: hello")]
    [InlineData(Head + "Content-Length: 9\r\n\r\nhello", "ended before the whole reply")]
    [InlineData(Head + "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n", "ended before the whole reply")]
    [InlineData("-ERR unknown command\r\n", "not HTTP")]
    public async Task A_reply_is_read_whole_or_its_write_has_an_unknown_outcome(string reply, string message)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var db = TestNode.Open($"Nodes={listener.LocalEndpoint};Database=app;Local Reads=false;Default Timeout=90");
        var writing = Task.Run(() => db.Execute("DELETE FROM t"));
        using var client = await listener.AcceptSocketAsync();
        byte[] buffer = new byte[1 << 16];
        for (string request = ""; !request.EndsWith("]}", StringComparison.Ordinal);)
            request += Encoding.ASCII.GetString(buffer, 0, await client.ReceiveAsync(buffer));
        await client.SendAsync(Encoding.ASCII.GetBytes(reply));
        client.Shutdown(SocketShutdown.Send);
        var error = await Assert.ThrowsAsync<ClusterSqliteException>(() => writing);
        Assert.Contains(message, error.Message);
        Assert.Equal(!message.StartsWith("replied", StringComparison.Ordinal), error.IsOutcomeUnknown);
    }
}
