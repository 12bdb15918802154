using System.Buffers;
using System.Text;
using Cluster.Platform.Diagnostics;
using Cluster.Server.Api.Metrics;
using Cluster.Server.Control.Health;
using Cluster.Server.Http;
using Cluster.Server.Tests.Support;
using Xunit;

namespace Cluster.Server.Tests.Api.Metrics;

public sealed class MetricsTests
{
    [Fact]
    public void Histogram_buckets_are_cumulative_inclusive_and_in_seconds()
    {
        var histogram = new DurationHistogram([50, 1_000_000]);
        histogram.Record(TimeSpan.FromMicroseconds(50), count: 2);
        histogram.Record(TimeSpan.FromMicroseconds(51));
        histogram.Record(TimeSpan.FromSeconds(2));
        Assert.Equal(
            ["t_bucket{le=\"0.00005\"} 2", "t_bucket{le=\"1\"} 3", "t_bucket{le=\"+Inf\"} 4", "t_sum 2.000151", "t_count 4"],
            Samples(to => to.Histogram("t", "Help.", histogram)));
    }

    [Theory]
    [InlineData("MISCONF full", "cluster_resp_refused_writes_total{code=\"MISCONF\"} 3")]
    [InlineData("CLUSTERDOWN no leader", "cluster_resp_refused_writes_total{code=\"CLUSTERDOWN\"} 3")]
    [InlineData("UNKNOWN outcome unknown", "cluster_resp_unknown_writes_total 3")]
    [InlineData("ERR too large", null)]
    public async Task Every_command_is_timed_and_each_failed_write_counts_once(string error, string? sample)
    {
        await using var client = new RespClient(new FakeShards { ErrorOf = _ => Encoding.ASCII.GetBytes(error) });
        await client.SendAsync("SET a 1\r\nGET a\r\nDEL a b c d\r\nMULTI\r\nSET a 1\r\nSET a 2\r\nEXEC\r\n");
        for (int i = 0; i < 7; i++) await client.ReplyAsync();

        string[] samples = Samples(ApiWiring.Create(client.Services, new NodeHealth(), new PeerClient()).Metrics.Write);
        Assert.Contains("cluster_resp_command_duration_seconds_count 7", samples);
        Assert.Equal(sample, samples.SingleOrDefault(line => line.Contains("_writes_total", StringComparison.Ordinal) && line[^1] != '0'));
    }

    [Fact]
    public async Task Counts_by_command_survive_a_reset_of_the_statistics()
    {
        await using var client = new RespClient(new FakeShards());
        await client.SendAsync("SET a 1\r\nSET a 2\r\nGET\r\nCONFIG RESETSTAT\r\n");
        for (int i = 0; i < 4; i++) await client.ReplyAsync();

        string[] samples = Samples(ApiWiring.Create(client.Services, new NodeHealth(), new PeerClient()).Metrics.Write);
        Assert.Contains("cluster_command_calls_total{command=\"set\"} 2", samples);
        Assert.Contains("cluster_command_rejected_total{command=\"get\"} 1", samples);
    }

    private static string[] Samples(Action<PrometheusWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        write(new PrometheusWriter(bytes));
        return [.. Encoding.UTF8.GetString(bytes.WrittenSpan).Split('\n').Where(line => line is [not '#', ..])];
    }
}
