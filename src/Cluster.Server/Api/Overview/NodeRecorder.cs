using System.Diagnostics;
using Cluster.Platform.Memory;
using Cluster.Server.Backend;
using Cluster.Server.Control.Health;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Protocol;
using Cluster.Shards.Status;

namespace Cluster.Server.Api.Overview;

/// <summary>
/// Keeps a node's load of a day and its recent events in memory, so that a console shows the past as soon as it opens. It reads published
/// counters only, and wakes no shard. Thread-safe.
/// </summary>
internal sealed class NodeRecorder
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly NodeHandle _self;
    private readonly RespMetrics _metrics;
    private readonly ClientRegistry _clients;
    private readonly Lock _lock = new();
    private readonly SampleSeries[] _series;
    private readonly Dictionary<int, (long Total, double PerSecond)> _operations = [];
    private TimeSpan _at = Now;

    public NodeRecorder(NodeHandle self, RespMetrics metrics, ClientRegistry clients)
    {
        (_self, _metrics, _clients) = (self, metrics, clients);
        long[] bounds = [.. metrics.CommandDurations.BoundsMicros];
        var start = new UsageReading(_at, Commands: 0, new long[bounds.Length + 1], ProcessorTime, MemoryBytes: 0, DiskBytes: 0);
        _series =
        [
            new(Interval, TimeSpan.FromMinutes(5), bounds, start), new(TimeSpan.FromSeconds(30), TimeSpan.FromHours(1), bounds, start),
            new(TimeSpan.FromMinutes(5), TimeSpan.FromDays(1), bounds, start),
        ];
    }

    public required string Version { private get; init; }

    public required DateTimeOffset StartedAt { private get; init; }

    public ClusterEvents Events { get; } = new();

    private static TimeSpan Now => Stopwatch.GetElapsedTime(startingTimestamp: 0);

    private static TimeSpan ProcessorTime => Environment.CpuUsage.TotalTime / Environment.ProcessorCount;

    /// <summary>Interpolates within a bucket, as Prometheus does. Null without counts.</summary>
    public static double? QuantileMillis(ReadOnlySpan<long> boundsMicros, long[] counts, double share)
    {
        double rank = share * counts.Sum();
        if (rank == 0) return null;
        for (int i = 0; i < boundsMicros.Length; rank -= counts[i++])
            if (rank <= counts[i])
                return Math.Ceiling(double.Lerp(i > 0 ? boundsMicros[i - 1] : 0, boundsMicros[i], rank / counts[i])) / 1e3;
        return boundsMicros[^1] / 1e3;
    }

    public void Tick()
    {
        lock (_lock)
        {
            var elapsed = Now - _at;
            if (elapsed < Interval / 2) return; // Ticks pile up during a pause.
            _at += elapsed;
            var reading = Read(elapsed.TotalSeconds);
            foreach (var series in _series) series.Add(reading);
            if (_self.Backend is not { } backend) return;
            var unlinked = backend.Links.All.Where(link => !link.Connected).Select(link => link.Node).ToHashSet();
            Events.Observe(_self.Topology.Current, unlinked, DateTime.UtcNow);
        }
    }

    /// <param name="seconds">How far back the samples go. The newest one is always there.</param>
    /// <param name="step">The least seconds of a sample, up to the longest that there are.</param>
    public NodeOverview Report(NodeFindings findings, long? diskFreeBytes, long seconds, long step)
    {
        lock (_lock)
        {
            var samples = (Array.Find(_series, series => series.Step.TotalSeconds >= step) ?? _series[^1]).Last(seconds, Now);
            var replicas = Cells().Where(cell => cell.IsRunning).Select(cell => new NodeOverview.ReplicaUsage(
                cell.Shard, cell.Keys, cell.Storage?.LiveBytes, _operations.GetValueOrDefault(cell.Shard).PerSecond,
                cell.Report is { Leads: true } report ? report.Replicas.ToDictionary(one => one.Node, one => one.LagRecords) : []));
            long uptime = (long)(DateTimeOffset.UtcNow - StartedAt).TotalSeconds;
            var usage = new NodeUsage(
                Version, uptime, _clients.Count, MemoryBudget.OfProcess.Plan.Bytes, diskFreeBytes, samples,
                Environment.ProcessorCount);
            return new(_self.NodeId, findings.Texts(), usage, [.. replicas], findings);
        }
    }

    /// <summary>Per second in the last interval, for each shard that had some.</summary>
    public Dictionary<int, double> Operations()
    {
        lock (_lock)
            return _operations.Where(shard => shard.Value.PerSecond > 0).ToDictionary(shard => shard.Key, shard => shard.Value.PerSecond);
    }

    private UsageReading Read(double seconds)
    {
        long disk = 0;
        foreach (int gone in _operations.Keys.Except(Cells().Select(cell => cell.Shard)).ToList()) _operations.Remove(gone);
        foreach (var cell in Cells())
        {
            long total = cell.Counters.Reads + cell.Counters.Writes;
            _operations[cell.Shard] = (total, Math.Round((total - _operations.GetValueOrDefault(cell.Shard).Total) / seconds, 1));
            if (cell is { HasLocalReplica: true, Storage: { } files }) disk += files.LogBytes + files.DataBytes;
        }

        var histogram = _metrics.CommandDurations;
        long[] durations = [.. Enumerable.Range(0, histogram.BoundsMicros.Length + 1).Select(histogram.CountOf)];
        return new(_at, _metrics.Commands, durations, ProcessorTime, MemoryBudget.OfProcess.UsedBytes, disk);
    }

    private IEnumerable<ShardCell> Cells() => _self.Backend?.Directory.Running ?? [];
}
