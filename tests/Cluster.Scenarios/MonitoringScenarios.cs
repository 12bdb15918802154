using System.Diagnostics;
using System.Net;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

[Trait("Tier", "2")]
public sealed class MonitoringScenarios : IDisposable
{
    private readonly Folder _folder = new();
    private readonly HttpClient _http = new();

    [Fact]
    public async Task Readiness_follows_the_majority_and_a_restarted_node_serves_its_first_connection()
    {
        using var cluster = new ThreeNodes("cluster.write-timeout=20s");
        await cluster.StartAsync();
        var (survivor, second, third) = (cluster.All[0], cluster.All[1], cluster.All[2]);
        await UntilProbeAsync(survivor, HttpStatusCode.OK, "ready");
        await Task.WhenAll(second.KillAsync(), third.KillAsync());
        await UntilProbeAsync(survivor, HttpStatusCode.ServiceUnavailable, "no leader is reachable (shard 0)");
        Assert.Contains("\ncluster_ready 0\n", await MetricsAsync(survivor));

        second.Start();
        await Poll.UntilAsync("the port accepts a connection", async () =>
        {
            using var client = second.Connect();
            Assert.Equal("OK", (await client.CallAsync("SET", "a", "1")).Text);
            return null;
        });
        await UntilProbeAsync(survivor, HttpStatusCode.OK, "ready");
    }

    [Fact]
    public async Task A_node_with_a_full_disk_is_not_ready_and_counts_refused_writes()
    {
        using var node = new Member("full", _folder.Path, 0, "cluster.free-bytes-low=999999GiB", "cluster.free-bytes-high=999999GiB");
        await node.StartAsync();
        using var client = node.Connect();
        Assert.StartsWith("MISCONF", (await client.CallAsync("SET", "a", "1")).Text);
        await UntilProbeAsync(node, HttpStatusCode.ServiceUnavailable, "the disk is full");
        Assert.Contains("\ncluster_resp_refused_writes_total{code=\"MISCONF\"} 1\n", await MetricsAsync(node));
    }

    [Fact]
    [Trait("Needs", "prometheus")]
    public async Task Metrics_count_keys_and_syncs_and_pass_promtool()
    {
        string[] archive = [$"cluster.archive.url=file://{_folder.Path}/archive", "cluster.archive.test-restore-interval=1h"];
        using var node = new Member("watched", Path.Combine(_folder.Path, "data"), 0, archive);
        await node.StartAsync();
        using var client = node.Connect();
        for (int i = 0; i < 10; i++) Assert.True((await client.CallAsync("SET", $"k{i}", "1")).IsOk);
        // A shard publishes its gauges after its replies.
        string metrics = "";
        await Poll.UntilAsync(
            "ten keys", async () => (metrics = await MetricsAsync(node)).Contains("\ncluster_keys 10\n") ? null : metrics);
        Assert.Matches(@"\ncluster_storage_sync_duration_seconds_count [1-9]\d", metrics);

        var start = new ProcessStartInfo("promtool", "check metrics") { RedirectStandardInput = true, RedirectStandardError = true };
        using var promtool = Process.Start(start)!;
        await promtool.StandardInput.WriteAsync(metrics);
        promtool.StandardInput.Close();
        Assert.Equal("", await promtool.StandardError.ReadToEndAsync());
        await promtool.WaitForExitAsync();
        Assert.Equal(0, promtool.ExitCode);
    }

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    private Task<string> MetricsAsync(Member node) => _http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics");

    private Task<TimeSpan> UntilProbeAsync(Member node, HttpStatusCode status, string text) => Poll.UntilAsync(text, async () =>
    {
        using var response = await _http.GetAsync($"http://127.0.0.1:{node.HttpPort}/health/ready");
        string body = await response.Content.ReadAsStringAsync();
        return response.StatusCode == status && body.Contains(text, StringComparison.Ordinal) ? null : body;
    });
}
