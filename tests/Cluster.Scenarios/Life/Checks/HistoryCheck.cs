using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>
/// Runs the <see cref="MixedLoad"/> as the limited user, and judges its histories: linearizability, expiry, SCAN and the commit policies.
/// </summary>
internal sealed class HistoryCheck(World world) : IAsyncDisposable
{
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(120);

    private MixedLoad? _load;

    public ClusterHistory History { get; } = new();

    public async Task StartAsync(int seed)
    {
        await SampleAsync();
        using var client = await DialAsync(world.Random);
        _load = await MixedLoad.StartAsync(client, DialAsync, "mixed", seed, Pace, History);
    }

    /// <summary>Fails if a client of the load has met an error that no failure explains.</summary>
    public async Task RunAsync()
    {
        await _load!.MoreAsync(50);
        await SampleAsync();
    }

    public async Task FinishAsync()
    {
        await _load!.StopAsync();
        await SampleAsync();
        using var client = await DialAsync(world.Random);
        var tally = new Tally();
        try
        {
            await _load.JudgeAsync(client, tally);
        }
        catch (Exception violation) when (violation is InvalidOperationException or Xunit.Sdk.XunitException)
        {
            world.Report.Found("histories", violation.Message);
        }

        world.Report.Count(tally);
    }

    public ValueTask DisposeAsync() => _load?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<RespClient> DialAsync(Random random)
    {
        var members = world.Fleet.Members;
        var client = await world.Administrator.DialAsync(members[random.Next(members.Count)]);
        return await client.SignInAsync("shop", Fleet.ShopPassword);
    }

    /// <summary>Records the terms and voters of the settled cluster.</summary>
    private async Task SampleAsync()
    {
        long begin = Stopwatch.GetTimestamp();
        var views = await Task.WhenAll(world.Fleet.Members.Select(world.Administrator.TopologyAsync));
        var samples = views[0].Shards.Where(shard => shard.FirstSlot is not null).Select(shard =>
        {
            long[] terms = [.. views.SelectMany(view => view.Shards).Where(row => row.Shard == shard.Shard).Select(row => row.Term)];
            var voters = views[0].Nodes.Where(node => shard.Voters.Contains(node.Name)).OrderBy(node => node.Name, StringComparer.Ordinal);
            return new ShardSample(terms.Min(), terms.Max(), [.. voters.Select(node => new Voter(node.Name, node.Region))])
            {
                Number = shard.Shard,
                FirstSlot = shard.FirstSlot,
            };
        });
        History.Samples.Add(new ClusterSample(begin, Stopwatch.GetTimestamp(), [.. samples]));
    }
}
