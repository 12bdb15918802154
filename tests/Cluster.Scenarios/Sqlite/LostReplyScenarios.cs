using System.Net;
using Cluster.Scenarios.Harness;
using Cluster.Sqlite.Client;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Sqlite;

[Trait("Tier", "2")]
public class LostReplyScenarios(ITestOutputHelper output)
{
    private const string Insert = """
        {"requests": [{"type": "execute", "stmt": {"sql": "INSERT INTO t VALUES(2)"}}, {"type": "close"}]}
        """;

    [Fact]
    public async Task A_forwarded_write_whose_link_breaks_runs_once_on_the_writer_that_has_stayed()
    {
        using var cluster = new ThreeNodes(SqliteApi.Setting, "cluster.sqlite.limits.wait=2m", "cluster.down-after=5m");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromMinutes(5) };
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            var writer = (await SqliteApi.WriteAsync(cluster.All, "CREATE TABLE IF NOT EXISTS t(v)")).Writer.Node;
            var forwarder = cluster.Except(writer)[0];
            await using var holder = new ClusterSqliteConnection($"Nodes=127.0.0.1:{writer.HttpPort};Database=app;Local Reads=false");
            await holder.OpenAsync();
            await RunAsync(holder, "BEGIN IMMEDIATE; INSERT INTO t VALUES(1)");
            var forwarded = http.PostAsync($"{SqliteApi.UrlOf(forwarder)}/v3/pipeline", new StringContent(Insert));
            await HasStreamsAsync(http, writer, 2);

            // The writer gives up the silent node's link, and with it the waiting call.
            forwarder.Process!.Send(Signal.Stop);
            await HasStreamsAsync(http, writer, 1);
            await RunAsync(holder, "COMMIT");
            forwarder.Process.Send(Signal.Continue);

            using var reply = await forwarded;
            Assert.True(reply.StatusCode == HttpStatusCode.OK, await reply.Content.ReadAsStringAsync());
            Assert.Equal("1,2", await RunAsync(holder, "SELECT group_concat(v) FROM t"));
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private static async Task<object?> RunAsync(ClusterSqliteConnection connection, string sql)
    {
        await using var command = new ClusterSqliteCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }

    private static Task<TimeSpan> HasStreamsAsync(HttpClient http, Member writer, int count) =>
        Poll.UntilAsync($"the writer has {count} streams", async () =>
        {
            string metrics = await http.GetStringAsync($"http://127.0.0.1:{writer.HttpPort}/metrics");
            string line = metrics.Split('\n').Single(row => row.StartsWith("cluster_sqlite_streams{", StringComparison.Ordinal));
            return line.EndsWith($" {count}", StringComparison.Ordinal) ? null : line;
        }, Poll.Seldom);
}
