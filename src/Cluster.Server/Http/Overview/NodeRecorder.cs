using System.Diagnostics;
using Cluster.Server.Http.Health;

namespace Cluster.Server.Http.Overview;

/// <summary>
/// Keeps a node's recent load and events in memory, so that a console shows the past as soon as it opens. It reads published counters
/// only, and wakes no shard. Thread-safe.
/// </summary>
internal sealed class NodeRecorder(RespServices resp)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private const int SamplesMax = 152;

    private readonly Lock _lock = new();
    private readonly Queue<(long At, UsageSample Sample)> _samples = new();
    private readonly long[] _durations = new long[resp.Metrics.CommandDurations.BoundsMicros.Length + 1];
    private readonly Dictionary<int, (long Total, double PerSecond)> _operations = [];
    private long _at = Stopwatch.GetTimestamp();
    private long _commands;

    public ClusterEvents Events { get; } = new();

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
            var elapsed = Stopwatch.GetElapsedTime(_at);
            if (elapsed < Interval / 2) return; // Ticks pile up during a pause.
            _at = Stopwatch.GetTimestamp();
            if (_samples.Count == SamplesMax) _samples.Dequeue();
            _samples.Enqueue((_at, Sample(elapsed.TotalSeconds)));
            if (resp.Backend is not { } backend) return;
            var unlinked = backend.Links.All.Where(link => !link.Connected).Select(link => link.Node).ToHashSet();
            Events.Observe(resp.Topology.Current, unlinked, DateTime.UtcNow);
        }
    }

    /// <param name="seconds">How far back the samples go. The newest one is always there.</param>
    public NodeOverview Report(NodeFindings findings, long? diskFreeBytes, long seconds)
    {
        lock (_lock)
        {
            var samples =
                from taken in _samples
                let age = Stopwatch.GetElapsedTime(taken.At)
                where taken.At == _at || age.TotalSeconds <= seconds
                select taken.Sample with { AgeMs = (long)age.TotalMilliseconds };
            var replicas = Cells().Where(cell => cell.IsRunning).Select(cell => new NodeOverview.ReplicaUsage(
                cell.Shard, cell.Keys, cell.Storage?.LiveBytes, _operations.GetValueOrDefault(cell.Shard).PerSecond,
                cell.Report is { Leads: true } report ? report.Replicas.ToDictionary(one => one.Node, one => one.LagRecords) : []));
            long uptime = (long)(DateTimeOffset.UtcNow - resp.StartedAt).TotalSeconds;
            var usage = new NodeUsage(
                resp.Version, uptime, resp.Clients.Count, MemoryBudget.OfProcess.Plan.Bytes, diskFreeBytes, [.. samples]);
            return new(resp.NodeId, findings.Texts(), usage, [.. replicas], findings);
        }
    }

    /// <summary>Per second in the last interval, for each shard that had some.</summary>
    public Dictionary<int, double> Operations()
    {
        lock (_lock)
            return _operations.Where(shard => shard.Value.PerSecond > 0).ToDictionary(shard => shard.Key, shard => shard.Value.PerSecond);
    }

    private UsageSample Sample(double seconds)
    {
        var histogram = resp.Metrics.CommandDurations;
        long[] added = new long[_durations.Length];
        for (int i = 0; i < added.Length; i++) _durations[i] += added[i] = histogram.CountOf(i) - _durations[i];
        long commands = resp.Metrics.Commands - _commands, disk = 0;
        _commands += commands;
        foreach (var cell in Cells())
        {
            long total = cell.Counters.Reads + cell.Counters.Writes;
            _operations[cell.Shard] = (total, Math.Round((total - _operations.GetValueOrDefault(cell.Shard).Total) / seconds, 1));
            if (cell is { HasLocalReplica: true, Storage: { } files }) disk += files.LogBytes + files.DataBytes;
        }

        return new(
            AgeMs: 0, Math.Round(commands / seconds, 1), QuantileMillis(histogram.BoundsMicros, added, 0.5),
            QuantileMillis(histogram.BoundsMicros, added, 0.99), MemoryBudget.OfProcess.UsedBytes, disk);
    }

    private IEnumerable<ShardCell> Cells() => resp.Backend?.Directory.Running ?? [];
}
