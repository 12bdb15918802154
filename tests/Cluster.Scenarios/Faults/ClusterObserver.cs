using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Faults;

/// <summary>Records the <see cref="ClusterHistory"/> of a run. It records only facts that hold however slow the machine is.</summary>
internal sealed class ClusterObserver(FaultyCluster cluster)
{
    private readonly List<(Member Node, NodeProcess Process, long Since)> _out = [];

    public ClusterHistory History { get; } = new();

    /// <summary>Records terms and voters once no replica is moving. Call it between faults.</summary>
    public Task SampleAsync() => Poll.UntilAsync("every node knows the shards, and no replica moves", async () =>
    {
        long begin = Stopwatch.GetTimestamp();
        var views = await Task.WhenAll(cluster.All.Select(node => node.TopologyAsync()));
        if (views.Any(view => view.Shards.Length == 0)) return "a node knows no shards";
        if (views[0].Placement is { Moving: > 0 } placement) return $"{placement.Moving} shards move";
        if (views[0].NotLedBy([.. cluster.All.Select(node => node.Name)]) is { } leaderless) return leaderless;
        if (views[0].Shards.Any(shard => VotersOf(views[0], shard).Length < 3)) return "a shard lacks a voter";
        var shards = views[0].Shards.Select((shard, i) =>
            new ShardSample(views.Min(view => view.Shards[i].Term), views.Max(view => view.Shards[i].Term), VotersOf(views[0], shard)));
        History.Samples.Add(new ClusterSample(begin, Stopwatch.GetTimestamp(), [.. shards]));
        return null;
    }, Poll.Seldom);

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

    private static Voter[] VotersOf(TopologyDocument view, ShardRow shard) =>
    [
        .. view.Nodes.Where(node => shard.Replicas.Any(replica => replica.Node == node.Name && replica.Role != "learner"))
            .OrderBy(node => node.Name, StringComparer.Ordinal).Select(node => new Voter(node.Name, node.Region)),
    ];

    /// <summary>SIGSTOP takes effect some time after it is sent.</summary>
    private static bool StandsStill(NodeProcess process) =>
        process is { IsStopped: true, WasEnded: false }
        && File.ReadAllText($"/proc/{process.Id}/stat").Contains(") T ", StringComparison.Ordinal);
}
