using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using Xunit;

namespace Cluster.Hosting.Tests;

[Collection(nameof(WholeProcess))]
public class TelemetryTests
{
    [Fact]
    public async Task The_application_collects_every_series_of_the_metrics_page_also_after_another_node_has_stopped()
    {
        var exported = new LastValues();
        using var provider = Sdk.CreateMeterProviderBuilder().AddMeter(ClusterNode.TelemetryName)
            .AddReader(new BaseExportingMetricReader(exported)).Build();
        await using var other = await ClusterNode.StartAsync();
        await using var node = await ClusterNode.StartAsync(options => options.NodeName = "a");
        await other.DisposeAsync();
        using var http = new HttpClient { BaseAddress = node.HttpAddress };
        provider.ForceFlush();
        foreach (string command in new[] { "SET k 1", "HSET {k}h f 1", "GET k" }) await node.CallAsync(command);

        provider.ForceFlush();
        Assert.Equal(1, exported.Values["cluster_command_calls_total a hset"]);
        Assert.Equal(3, exported.Values["cluster_resp_command_duration_seconds_bucket a +Inf"]);
        Assert.Equal((1, 2), (exported.Values["cluster_shard_reads_total a 0"], exported.Values["cluster_shard_writes_total a 0"]));

        await http.GetStringAsync("/api/buckets"); // a part that starts late
        string[] page = (await http.GetStringAsync("/metrics")).Split('\n');
        provider.ForceFlush();
        var names = page.Where(line => line is [not '#', ..]).Select(line => line.Split(' ', '{')[0]).Append("cluster_buckets_open");
        Assert.Empty(names.Except(exported.Values.Keys.Select(series => series.Split(' ')[0]).Append("cluster_shard_commit_held")));
    }

    [Fact]
    public async Task A_write_has_adjoining_steps_and_no_text_of_the_client_and_a_read_has_no_trace()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == ClusterNode.TelemetryName,
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.telemetry.trace-one-in"] = "1");
        await node.CallAsync("GET private");
        await node.CallAsync("EVAL \"redis.call('set', KEYS[1], 'private') return {err='private'}\" 1 private");

        await Client.EventuallyAsync(() =>
        {
            Assert.Equal(["execute", "queue", "quorum", "sync", "write"], spans.Select(span => span.OperationName).Order());
            return Task.CompletedTask;
        });
        var named = spans.ToDictionary(span => span.OperationName);
        DateTime EndOf(string name) => named[name].StartTimeUtc + named[name].Duration;
        Assert.Equal((EndOf("queue"), EndOf("execute")), (named["execute"].StartTimeUtc, named["quorum"].StartTimeUtc));
        Assert.InRange(EndOf("sync"), EndOf("execute"), EndOf("write"));
        Assert.Equal("EVAL", named["write"].GetTagItem("db.operation.name"));
        Assert.All(spans, span => Assert.DoesNotContain("private", $"{string.Concat(span.TagObjects)}{span.StatusDescription}"));
    }

    [Fact]
    public async Task Listeners_that_throw_are_logged_once_and_the_node_starts_serves_and_stops()
    {
        var (lines, failing) = (new ConcurrentQueue<string>(), "published");
        using var logs = new LoggerFactory([new AddClusterTests.Recorder(lines, "")]);
        using var spans = new ActivityListener
        {
            ShouldListenTo = source => source.Name == ClusterNode.TelemetryName,
            Sample = (ref _) =>
            {
                Pass("sampled");
                return ActivitySamplingResult.AllDataAndRecorded;
            },
            ActivityStarted = _ => Pass("started"),
            ActivityStopped = _ => Pass("stopped"),
        };
        ActivitySource.AddActivityListener(spans);
        using var meters = new MeterListener { MeasurementsCompleted = (_, _) => Pass("completed") };
        meters.Start();
        meters.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name != ClusterNode.TelemetryName) return;
            listener.EnableMeasurementEvents(instrument);
            Pass("published");
        };

        await using var node = await ClusterNode.StartAsync(options => options.Settings["cluster.telemetry.trace-one-in"] = "1", logs);
        foreach (string step in new[] { "published", "sampled", "started", "stopped" })
        {
            failing = step;
            Assert.Contains("OK", await node.CallAsync("SET k v"));
            await Client.EventuallyAsync(() => Task.FromResult(WarningOf(step)));
        }

        failing = "completed";
        await node.DisposeAsync();
        failing = "";
        WarningOf("completed");

        string WarningOf(string step) => Assert.Single(lines, line => line.EndsWith($"are lost: {step}", StringComparison.Ordinal));

        void Pass(string step)
        {
            if (step == failing) throw new InvalidOperationException(step);
        }
    }

    /// <summary>Keys are a name and the values of its labels.</summary>
    private sealed class LastValues : BaseExporter<Metric>
    {
        public Dictionary<string, double> Values { get; } = [];

        public override ExportResult Export(in Batch<Metric> batch)
        {
            Values.Clear();
            foreach (var metric in batch)
            {
                foreach (var point in metric.GetMetricPoints())
                {
                    string series = metric.Name;
                    foreach (var tag in point.Tags) series += $" {tag.Value}";
                    Values[series] = metric.MetricType == MetricType.DoubleGauge ? point.GetGaugeLastValueDouble() : point.GetSumDouble();
                }
            }

            return ExportResult.Success;
        }
    }
}
