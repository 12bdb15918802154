using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Faults;

/// <summary>Records the outages of a <see cref="ClusterHistory"/>. It records only what holds on any machine.</summary>
internal sealed class ClusterObserver(FaultyCluster cluster)
{
    private readonly List<(Member Node, NodeProcess Process, long Since)> _out = [];

    public ClusterHistory History { get; } = new();

    /// <summary>Call after a fault has begun.</summary>
    public void BeginOutages()
    {
        foreach (var node in cluster.All)
        {
            var process = node.Process!;
            if (_out.Any(entry => entry.Process == process)) continue;
            if (!process.Runs || StandsStill(process) || (node == cluster.OnDisk && cluster.Disk.IsFrozen))
                _out.Add((node, process, Stopwatch.GetTimestamp()));
        }
    }

    /// <summary>Call before ending the faults.</summary>
    public void EndOutages()
    {
        foreach (var (node, process, since) in _out)
            if (node.Process == process) History.Outages.Add(new Outage(node.Name, since, Stopwatch.GetTimestamp()));
        _out.Clear();
    }

    /// <summary>SIGSTOP takes effect some time after it is sent.</summary>
    private static bool StandsStill(NodeProcess process) =>
        process is { IsStopped: true, WasEnded: false }
        && File.ReadAllText($"/proc/{process.Id}/stat").Contains(") T ", StringComparison.Ordinal);
}
