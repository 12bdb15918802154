using System.Diagnostics;

namespace Cluster.Scenarios.Harness;

/// <summary>The nodes of one cluster, whatever they run on.</summary>
internal abstract class NodeGroup : IDisposable
{
    public Member[] All { get; protected init; } = [];

    public IEnumerable<Member> Living => All.Where(node => node.Runs);

    public Member[] Except(params Member[] nodes) => [.. All.Except(nodes)];

    public Task StartAsync() => Task.WhenAll(All.Select(node => node.StartAsync()));

    /// <summary>Restarts missing nodes, resumes paused ones and waits until the cluster has recovered.</summary>
    public async Task MakeWholeAsync()
    {
        foreach (var node in All)
            if (node.Process is { Runs: true, IsStopped: true } stopped) stopped.Send(Signal.Continue);
        await Task.WhenAll(All.Where(node => !node.Runs).Select(node => node.StartAsync()));
        await IsWholeAsync();
    }

    public Task<TimeSpan> IsWholeAsync()
    {
        string[] names = [.. All.Select(node => node.Name)];
        return Poll.UntilAsync("every shard is led and every replica is up to date", async () =>
        {
            var topology = await All[0].TopologyAsync(); // each replica reports its own state
            return topology.NotLedBy(names) ?? topology.NotCaughtUp();
        }, Poll.Seldom);
    }

    /// <summary>
    /// Like <see cref="IsWholeAsync"/>, but under writes. A replica is up to date once it has everything committed before the wait.
    /// </summary>
    public async Task<TimeSpan> IsWholeUnderLoadAsync()
    {
        string[] names = [.. All.Select(node => node.Name)];
        TopologyDocument? begin = null;
        return await Poll.UntilAsync("every shard is led and every replica has what was committed", async () =>
        {
            var topology = await All[0].TopologyAsync();
            begin ??= topology;
            return topology.NotLedBy(names) ?? topology.NotCaughtUp(begin);
        }, Poll.Seldom);
    }

    /// <summary>Waits until all nodes see each other as up in one Akka cluster.</summary>
    public Task<TimeSpan> AreMembersAsync() => Poll.UntilAsync("all nodes are up in the eyes of each", async () =>
    {
        foreach (var witness in All)
            foreach (var node in (await witness.TopologyAsync()).Nodes)
                if (node.Status != "up") return $"{node.Name} is {node.Status} for {witness.Name}";
        return null;
    }, Poll.Seldom);

    /// <summary>Waits until every shard is led by a running node.</summary>
    public async Task<TimeSpan> IsLedByTheLivingAsync()
    {
        var clock = Stopwatch.StartNew();
        await LedTopologyAsync();
        return clock.Elapsed;
    }

    public Task<TimeSpan> HasCaughtUpAsync(Member node)
    {
        var witness = Living.First(other => other != node);
        return Poll.UntilAsync($"{node.Name} has caught up", async () => (await witness.TopologyAsync()).NotCaughtUp(node.Name));
    }

    /// <summary>Returns a topology in which every shard is led by a running node, so it waits for elections and transfers.</summary>
    public async Task<TopologyDocument> LedTopologyAsync()
    {
        string[] names = [.. Living.Select(node => node.Name)];
        TopologyDocument? topology = null;
        await Poll.UntilAsync(
            $"every shard is led by {string.Join(" or ", names)}",
            async () => (topology = await Living.First().TopologyAsync()).NotLedBy(names));
        return topology!;
    }

    public async Task<Member> LeaderOfMostAsync()
    {
        var topology = await LedTopologyAsync();
        return All.MaxBy(node => topology.LedBy(node.Name))!;
    }

    public async Task<Member> LeaderOfFewestAsync()
    {
        var topology = await LedTopologyAsync();
        return All.MinBy(node => topology.LedBy(node.Name))!;
    }

    public string Logs() => string.Join("\n\n", All.Select(node => node.Log.Tail()));

    public virtual void Dispose()
    {
        foreach (var node in All) node.Dispose();
    }
}
