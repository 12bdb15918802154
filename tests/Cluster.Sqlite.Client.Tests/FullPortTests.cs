using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Buckets;

namespace Cluster.Sqlite.Client.Tests;

public sealed class FullPortTests
{
    private const int ConnectionsMax = 16, RequestsMax = 14;
    private const string Password = "a-long-password-of-the-test", Insert = "INSERT INTO t VALUES(1)";

    [Fact]
    [Trait("Tier", "2")]
    public async Task A_full_port_closes_idle_connections_refuses_for_certain_and_serves_probes()
    {
        await using var node = await ClusterNode.StartAsync(options =>
        {
            options.Settings["cluster.http.max-connections"] = $"{ConnectionsMax}";
            options.Settings["cluster.resp.password"] = Password;
        });
        string database = $"Nodes={node.HttpAddress};Database=app;Local Reads=false;User=default";
        await using var db = TestNode.Open($"{database};Password={Password}");
        await db.ExecuteAsync("CREATE TABLE t(v)");

        // This request takes the connection of the last one, and none of its rights.
        await using var stranger = TestNode.Open($"{database};Password=wrong");
        var denial = await Assert.ThrowsAsync<ClusterSqliteException>(() => stranger.ExecuteAsync(Insert));
        Assert.Equal(SQLitePCL.raw.SQLITE_AUTH, denial.SqliteErrorCode);

        List<StreamReader> held = [];
        try
        {
            for (int i = 0; i < 3 * ConnectionsMax; i++) Assert.Equal("HTTP/1.1 200 OK", await HoldAsync("GET /health/live"));
            Assert.Contains("live\nHTTP/1.1 429 ", await held[0].ReadToEndAsync().WaitAsync(TestNode.Patience));
            await db.ExecuteAsync(Insert);

            // The node asks for the body of each, and so has begun its request.
            const string Upload = "Content-Length: 9\r\nExpect: 100-continue\r\n";
            for (int i = 0; i < RequestsMax; i++)
                Assert.Equal("HTTP/1.1 100 Continue", await HoldAsync("POST /api/sqlite/app/v3/pipeline", Upload));
            using var bucket = BucketClient.Connect($"{node.HttpAddress}", "b", new() { Password = Password, RetryFor = TimeSpan.Zero });
            Assert.Equal(BucketError.Unavailable, (await Assert.ThrowsAsync<BucketException>(() => bucket.InsertAsync("{}"))).Error);
            var refusal = await Assert.ThrowsAsync<ClusterSqliteException>(() => db.ExecuteAsync(Insert, commandTimeout: 1));
            Assert.Equal((true, false), (refusal.IsTransient, refusal.IsOutcomeUnknown));
            Assert.Contains("cluster.http.max-connections", refusal.Message);
            for (int i = 0; i < 5; i++) Assert.Equal("HTTP/1.1 200 OK", await HoldAsync("GET /health/live"));
        }
        finally
        {
            held.ForEach(connection => connection.Dispose());
        }

        Assert.Equal(1, await db.ExecuteScalarAsync<int>("SELECT count(*) FROM t"));

        async Task<string?> HoldAsync(string request, string headers = "")
        {
            var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, node.HttpAddress.Port);
            held.Add(new StreamReader(client.GetStream()));
            string credentials = Convert.ToBase64String(Encoding.ASCII.GetBytes($"default:{Password}"));
            string text = $"{request} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic {credentials}\r\n{headers}\r\n";
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(text));
            return await held[^1].ReadLineAsync().WaitAsync(TestNode.Patience);
        }
    }
}
