using Cluster.Actors.Topology;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Shards.Tests.Support;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Shards.Tests.Execution;

/// <summary>The verdict on health beside replicas on real files, which admit and commit the writes.</summary>
public sealed class VerdictTests(ITestOutputHelper output) : ShardTestKit
{
    private static readonly WritePolicy[] Policies =
    [
        WritePolicy.Quorum, WritePolicy.Quorum, WritePolicy.Local, WritePolicy.All, WritePolicy.AckN(1), WritePolicy.AckN(2),
        WritePolicy.AckN(3), WritePolicy.Regions(1), WritePolicy.Regions(2), WritePolicy.Regions(2), WritePolicy.Regions(3),
    ];

    private readonly List<string> _outcomes = [];

    [Fact, Trait("Tier", "2")]
    public async Task The_verdict_equals_what_a_write_and_a_restart_do_for_random_settings_policies_regions_and_dead_nodes()
    {
        await Parallel.ForAsync(1, Loops.Of(60) + 1, new ParallelOptions { MaxDegreeOfParallelism = 8 }, (seed, _) => new(TryAsync(seed)));
        output.WriteLine(string.Join(", ", _outcomes.CountBy(outcome => outcome)));
        Assert.Equal(["may not stop", "may stop", "refused"], _outcomes.Distinct().Order());
    }

    /// <summary>As <see cref="HealthSurvey"/> would, from what each running replica publishes.</summary>
    private static ClusterHealth VerdictOn(TestShards shards, WritePolicy policy)
    {
        ReplicaFacts[] replicas = [.. shards.Nodes.Select((node, at) => new ReplicaFacts(
            new NodeFacts(node.Id, $"n{at}", NodeDuty.Serving, IsReached: node.Actor is not null, [])
            {
                Region = shards.Regions[at] < 0 ? "" : $"r{shards.Regions[at]}",
            },
            Votes: true, node.Actor is null ? ReplicaCondition.Unreached : ReplicaCondition.Current))];
        var shard = new ShardFacts(0, 1, shards.Leader?.Id, replicas, [.. shards.Nodes.Select(node => node.Id)]);
        return new(replicas.Length, [.. replicas.Select(replica => replica.Node)], [shard]) { Policies = [policy] };
    }

    private async Task TryAsync(int seed)
    {
        var random = new Random(seed);
        int count = random.GetItems([1, 2, 3, 3, 3, 4, 5, 5], 1)[0];
        var policy = random.GetItems(Policies, 1)[0];
        var writeTimeout = TimeSpan.FromMilliseconds(random.Next(800, 1500));
        bool parks = random.Next(2) == 0;
        using var shards = new TestShards(
            Sys, count, settings => settings with { CommitPolicy = policy, WriteTimeout = writeTimeout }, seed, parking: parks)
        {
            Regions = [.. Enumerable.Range(0, count).Select(_ => random.Next(-1, 3))],
        };
        shards.StartAll();
        var first = shards.Nodes[0].Client();
        first.Policy = WritePolicy.All;
        await first.SetUntilAcknowledged(0, "first", "1");
        foreach (var dead in shards.Nodes.Where(_ => random.Next(5) == 0).Take(count - 1).ToList()) await dead.Kill();
        string name = $"seed {seed}: {policy} in {string.Join(' ', shards.Regions)}";

        var verdict = await SettledAsync(shards, policy);
        bool takesWrites = verdict.RefusalOf(verdict.Shards[0]) is null;
        await WritesAsync(shards, takesWrites, name);
        var alarms = ClusterStatus.Of(verdict, TopologyView.Empty, []).Verdict!.Alarms;
        Assert.True(takesWrites != alarms.Any(alarm => alarm.Kind is "writes-refused" or "no-leader"), name);

        var restarted = random.GetItems([.. shards.Nodes.Where(node => node.Actor is not null)], 1)[0];
        bool mayStop = verdict.WhyNotStop(restarted.Id) is null;
        Assert.True(!mayStop || verdict.WhyWaitToStop(restarted.Id) is null, name);
        await restarted.Kill();
        await WritesAsync(shards, mayStop, $"{name}, during the restart");
        restarted.Start();
        await WritesAsync(shards, takesWrites, $"{name}, after the restart");
        lock (_outcomes) _outcomes.Add(!takesWrites ? "refused" : mayStop ? "may stop" : "may not stop");
    }

    /// <summary>Once a majority that runs has elected its leader.</summary>
    private async Task<ClusterHealth> SettledAsync(TestShards shards, WritePolicy policy)
    {
        bool hasMajority = 2 * shards.Nodes.Count(node => node.Actor is not null) > shards.Nodes.Count;
        ClusterHealth verdict = null!;
        await Until(() => (verdict = VerdictOn(shards, policy)).Shards[0].Leader is not null || !hasMajority);
        return verdict;
    }

    /// <summary>A leader that has lost its majority may still acknowledge under a weak policy, until it notices that.</summary>
    private async Task WritesAsync(TestShards shards, bool succeed, string name)
    {
        if (shards.Nodes.FirstOrDefault(node => node.Actor is not null)?.Client() is not { } client)
        {
            Assert.False(succeed, name);
            return;
        }

        await SettledAsync(shards, WritePolicy.Quorum);
        string reply = "";
        await UntilHolds(async () => Assert.True((reply = await client.Set(0, "a", "1")) == "OK" == succeed, $"{name}: {reply}"));
        if (!succeed) Assert.True(await client.Set(0, "a", "1") != "OK", $"{name}: acknowledged after {reply}");
    }
}
