using System.Globalization;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Commands;

namespace Cluster.Server.Redis.Diagnostics;

/// <summary>LATENCY: the slowest round of each second that had one above the threshold. The only event is `command`. Thread-safe.</summary>
internal sealed class LatencyMonitor
{
    private const string Event = "command";
    private const int SpikesMax = 160;
    private const int GraphColumns = 60;

    private readonly Lock _lock = new();
    private readonly List<(long Second, long Millis)> _spikes = [];
    private long _highest;

    /// <summary>Zero turns the monitor off.</summary>
    public long ThresholdMillis { get; set; }

    /// <summary>Connections add their commands to <see cref="LatencyHistograms"/>.</summary>
    public bool HasHistograms { get; set; } = true;

    public static void Answer(ref RespOutput output, CommandRouter router, CommandArguments arguments)
    {
        var monitor = router.Services.Statistics.Latency;
        if (arguments.Is(1, "HISTOGRAM"u8)) LatencyHistograms.Answer(ref output, router.Services.Clients.CountCommands(), arguments);
        else
        {
            lock (monitor._lock) monitor.Answer(ref output, arguments);
        }
    }

    public void Record(long millis)
    {
        if (ThresholdMillis == 0 || millis < ThresholdMillis) return;
        long second = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        lock (_lock)
        {
            _highest = Math.Max(_highest, millis);
            if (_spikes is [.., var last] && last.Second == second) _spikes[^1] = (second, Math.Max(last.Millis, millis));
            else _spikes.Add((second, millis));
            if (_spikes.Count > SpikesMax) _spikes.RemoveAt(0);
        }
    }

    private void Answer(ref RespOutput output, CommandArguments arguments)
    {
        bool isKnown = false;
        for (int i = 2; i < arguments.Count; i++) isKnown |= _spikes.Count > 0 && arguments.Text(i) == Event;
        if (arguments.Is(1, "LATEST"u8)) Latest(ref output);
        else if (arguments.Is(1, "HISTORY"u8)) History(ref output, isKnown ? _spikes : []);
        else if (arguments.Is(1, "RESET"u8)) output.Integer(isKnown || arguments.Count == 2 ? Reset() : 0);
        else if (arguments.Is(1, "DOCTOR"u8)) output.Text(Summary());
        else if (!arguments.Is(1, "GRAPH"u8)) Subcommands.HelpOrRefuse(ref output, "latency", arguments);
        else if (isKnown) output.Text(Graph());
        else output.Error($"ERR No samples available for event '{arguments.Text(2)}'");
    }

    private void Latest(ref RespOutput output)
    {
        output.ArrayHeader(Math.Min(_spikes.Count, 1));
        if (_spikes.Count == 0) return;
        output.ArrayHeader(4);
        output.Bulk(Event);
        output.Integer(_spikes[^1].Second);
        output.Integer(_spikes[^1].Millis);
        output.Integer(_highest);
    }

    private static void History(ref RespOutput output, List<(long Second, long Millis)> spikes)
    {
        output.ArrayHeader(spikes.Count);
        foreach (var (second, millis) in spikes)
        {
            output.ArrayHeader(2);
            output.Integer(second);
            output.Integer(millis);
        }
    }

    /// <summary>Returns the number of events that had spikes.</summary>
    private int Reset()
    {
        int events = Math.Min(_spikes.Count, 1);
        _spikes.Clear();
        _highest = 0;
        return events;
    }

    private string Summary() =>
        _spikes.Count > 0 ? $"{Event}: {_spikes.Count} spikes, {_spikes.Sum(spike => spike.Millis) / _spikes.Count} ms on average and "
            + $"{_highest} ms at most. SLOWLOG GET names the commands. /metrics has the times of the disk and of replication.\n"
        : ThresholdMillis > 0 ? $"No command took {ThresholdMillis} ms or more.\n"
        : "The latency monitor is off. CONFIG SET latency-monitor-threshold MILLISECONDS turns it on.\n";

    private string Graph() => string.Concat(_spikes.Select(spike => string.Create(CultureInfo.InvariantCulture,
        $"{DateTimeOffset.FromUnixTimeSeconds(spike.Second):u} {spike.Millis,6} ms {new string('#', ColumnsOf(spike.Millis))}\n")));

    private int ColumnsOf(long millis) => (int)Math.Max(1, millis * GraphColumns / _highest);
}
