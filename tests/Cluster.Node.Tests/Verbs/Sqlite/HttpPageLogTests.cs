using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Node.Verbs.Sqlite;
using Cluster.Server.Settings;
using Cluster.Shards.PageLogs;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Sqlite;

public class HttpPageLogTests
{
    [Fact]
    public async Task A_read_is_repeated_while_the_shard_is_unavailable()
    {
        int requests = 0;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var node = await HttpServer.StartAsync(
            socket.LocalEndPoint!,
            context => context.ReplyAsync(++requests == 1 ? 503 : 200, $"{requests}"),
            _ => socket);
        using var log = new HttpPageLog($"cluster://{socket.LocalEndPoint}/app");
        Assert.Equal("2"u8.ToArray(), await log.ReadPartAsync(0, 1, 0, default));
    }

    [Theory]
    [InlineData(503, true)]
    [InlineData(404, false)]
    public async Task A_delete_that_finds_no_database_says_whether_its_own_attempt_may_have_deleted_it(int firstStatus, bool mayHave)
    {
        int requests = 0;
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var node = await HttpServer.StartAsync(
            socket.LocalEndPoint!, context => context.ReplyAsync(++requests == 1 ? firstStatus : 404, "no database"), _ => socket);
        using var log = new HttpPageLog($"cluster://{socket.LocalEndPoint}/app");
        var error = await Assert.ThrowsAsync<PageLogException>(() => log.RequestAsync(HttpMethod.Delete, "", default));
        Assert.Equal(mayHave, error.Message.Contains("may have deleted it", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("{\n  \"error\": \"no quorum\"\n}\n", "no quorum")]
    [InlineData("the secret is needed\n", "the secret is needed")]
    [InlineData("", "")]
    public void An_error_reply_becomes_one_plain_line(string body, string line) =>
        Assert.Equal(line, ApiError.TextOf(Encoding.UTF8.GetBytes(body)));

    [Theory]
    [InlineData("cluster://localhost/app")]
    [InlineData("cluster://localhost:1")]
    [InlineData("cluster://localhost:1/a/b")]
    public void A_malformed_URL_is_rejected_with_the_expected_form(string url) =>
        Assert.Contains("cluster://HOST:PORT/NAME", Assert.Throws<SettingsException>(() => new HttpPageLog(url)).Message);
}
