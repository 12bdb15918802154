using Cluster.Actors.Topology;
using Cluster.Replication;
using Cluster.Server.Control.Health;
using Cluster.Server.Control.Status;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;
using static Cluster.Actors.Topology.ReplicaCondition;

namespace Cluster.Server.Tests.Control.Health;

public sealed class ClusterHealthTests(ITestOutputHelper output)
{
    private static readonly Guid[] Ids = [.. Enumerable.Range(1, 7).Select(number => new Guid(number, 0, 0, new byte[8]))];

    [Fact]
    public void If_a_node_may_stop_every_shard_commits_without_it()
    {
        int allowed = 0, refused = 0;
        for (int seed = 1; seed <= Loops.Of(5_000); seed++)
        {
            var health = RandomCluster(new Random(seed));
            foreach (var node in health.Nodes)
            {
                if (health.WhyNotStop(node.Id) is not null)
                {
                    refused++;
                    bool hasNoSpare = health.Replicas < 3 || health.Nodes is [_] || health.Policies[0] != WritePolicy.Quorum;
                    Assert.True(hasNoSpare || health.WhyNotReplicated(node.Id) is not null, $"seed {seed}");
                    continue;
                }

                allowed++;
                foreach (var shard in health.Shards)
                {
                    var outgoing = shard.Voters.Where(one => one.Node.Duty != NodeDuty.Serving || !shard.Planned.Contains(one.Node.Id));
                    foreach (var removed in Subsets([.. outgoing]))
                        Assert.True(Commits(health, shard, [.. shard.Voters.Except(removed)], [node]), $"seed {seed}: {node.Name}");
                }
            }
        }

        output.WriteLine($"{Loops.Of(5_000)} clusters: {allowed} stops allowed, {refused} refused");
        Assert.True(allowed > refused / 10 && refused > allowed / 10);
    }

    [Fact]
    public void Every_shard_commits_after_any_failures_that_the_verdict_can_spare()
    {
        for (int seed = 1; seed <= Loops.Of(2_000); seed++)
        {
            if (RandomCluster(new Random(seed)) is not { Spare: > 0 and var spare } health) continue;
            foreach (var failed in Subsets(health.Nodes).Where(nodes => nodes.Length == spare))
                Assert.True(health.Shards.All(shard => Commits(health, shard, shard.Voters, failed)), $"seed {seed}");
        }
    }

    [Theory]
    [InlineData("+ +", "healthy", 0, "")]
    [InlineData("+. ++", "degraded", 0, "")]
    [InlineData("+++ +++", "healthy", 1, "n0 n1 n2")]
    [InlineData("+++++ +++++", "healthy", 2, "n0 n1 n2 n3 n4")]
    [InlineData("+.. +++", "degraded", 0, "n1 n2")]
    [InlineData("++. ++.", "degraded", 0, "n2")]
    [InlineData("+++ +++ ++b", "degraded", 0, "n2")]
    [InlineData("++f ++f", "degraded", 0, "n2")]
    [InlineData("+++ +bb", "degraded", 0, "")]
    [InlineData("++++? ++++?", "degraded", 1, "n0 n1 n2 n3 n4")]
    [InlineData("+xx +++", "degraded", 0, "")]
    [InlineData("+?? +??", "unavailable", -1, "")]
    [InlineData("+++ +++ x++", "unavailable", -1, "")]
    public void The_weakest_shard_decides_the_health_the_spare_and_the_nodes_that_may_stop(
        string shards, string state, int spare, string stoppable)
    {
        var status = ClusterStatus.Of(Of(shards), TopologyView.Empty, []);
        Assert.Equal((state, spare), (status.Verdict!.Health, status.Verdict.Spare));
        Assert.Equal(stoppable, string.Join(' ', status.Nodes.Where(node => node.MayStop == true).Select(node => node.Name)));
    }

    [Theory]
    [InlineData("+ +", 3, true)]
    [InlineData("+. ++", 2, true)]
    [InlineData("+. ++", 3, false)]
    [InlineData("+++ +++", 5, true)]
    [InlineData("+++ ++f", 3, false)]
    public void A_node_that_must_not_stop_is_replicated_only_where_no_spare_is_configured(string shards, int replicas, bool passes) =>
        Assert.Equal(passes, (Of(shards) with { Replicas = replicas }).WhyNotReplicated(Ids[0]) is null);

    [Fact]
    public void Under_the_policy_all_a_whole_cluster_is_replicated_although_a_stop_ends_its_writes()
    {
        var health = Of("+++ +++") with { Policies = [WritePolicy.All] };
        Assert.Null(health.WhyNotReplicated(Ids[0]));
        Assert.NotNull(health.WhyNotStop(Ids[0]));
    }

    [Fact]
    public void A_shard_that_takes_no_writes_has_an_alarm_that_names_the_cause()
    {
        var whole = Of("+++ +++");
        (ClusterHealth Health, string Cause)[] cases =
        [
            (whole with { Policies = [WritePolicy.Quorum, WritePolicy.Regions(2)] }, "regions 2 needs voters in 2 regions, there are 0"),
            (whole with { Policies = [WritePolicy.AckN(3)] }, "ack-n 3 needs 3 voters beside the leader, there are 2"),
            (Of("+++ ++b") with { Policies = [WritePolicy.All] }, "all needs 3 voters, but only 2"),
            (Of("+ff +ff"), "only 1 of 3 voters can store a write"),
            (whole with { Shards = [whole.Shards[0], whole.Shards[1] with { Error = "TRYAGAIN anything" }] }, "TRYAGAIN anything"),
        ];
        foreach (var (health, cause) in cases)
        {
            var verdict = ClusterStatus.Of(health, TopologyView.Empty, []).Verdict!;
            Assert.Equal("degraded", verdict.Health);
            Assert.Contains(cause, verdict.Summary);
            Assert.Contains(cause, Assert.Single(verdict.Alarms, alarm => alarm.Kind == "writes-refused").Text);
        }
    }

    [Theory]
    [InlineData("+++ +bb", false, "catching up (shard 0)")]
    [InlineData("+++ +b+", true, "catching up (shard 0)")]
    [InlineData("+++ +bb", true, null)]
    [InlineData("fff fff", false, null)]
    [InlineData("+++ www", false, null)]
    [InlineData("?w? ?w?", true, "no leader and no majority of the nodes")]
    public void A_node_is_passed_over_only_for_what_sets_it_apart(string shards, bool hasCaughtUp, string? end) =>
        Assert.EndsWith(end ?? "serving", Of(shards).WhyNotServing(Ids[1], hasCaughtUp) ?? "serving");

    [Theory]
    [InlineData("++? ++?", "good, add a node, and run `cluster drain n2`, then `cluster forget n2`.")]
    [InlineData("++?. ++?.", "good, run `cluster drain n2`, then `cluster forget n2`.")]
    [InlineData("+?? +??", "`cluster unsafe-recover --data DIR --give-up n1,n2`")]
    [InlineData("+. ++", "Add a node. To accept fewer copies, send `CLUSTER REPLICAS 2`.")]
    public void The_state_chooses_the_remedy(string shards, string remedy) =>
        Assert.Contains(ClusterAlarms.Of(Of(shards), TopologyView.Empty), alarm => alarm.Remedy.Contains(remedy));

    [Theory]
    [InlineData("+++ +++", 2, true)]
    [InlineData("+++. +++.", 3, false)]
    [InlineData("++.? +++.", 2, true)]
    public void A_drain_lowers_the_copies_unless_a_running_node_takes_them(string shards, int copies, bool lowers)
    {
        var health = Of(shards);
        var cost = DrainCost.Of(health, health.Nodes[0]);
        Assert.Equal((copies, lowers, lowers), (cost.Copies, cost.LowersCopies, cost.Warnings.Length > 0));
    }

    /// <param name="shards">A word per shard from the meta shard on, with each node's condition or a dot. The first node leads.</param>
    /// <param name="regions">A letter for each node, or a dot for none.</param>
    internal static ClusterHealth Of(string shards, string name = "n", string? regions = null)
    {
        string[] words = shards.Split(' ');
        NodeFacts[] nodes = [.. words[0].Select((letter, i) => new NodeFacts(Ids[i], name + i, NodeDuty.Serving, letter != '?', [])
        {
            Region = regions?[i].ToString().Trim('.') ?? "",
        })];
        return new(3, nodes, [.. words.Select((word, i) =>
        {
            ReplicaFacts[] replicas = [.. nodes.Zip(word).Where(at => at.Second != '.')
                .Select(at => new ReplicaFacts(at.First, true, (ReplicaCondition)at.Second))];
            return new ShardFacts(i - 1, 1, Ids[0], replicas, [.. replicas.Select(replica => replica.Node.Id)]);
        })]);
    }

    /// <summary>Raft's own condition: some voter that can write exchanges messages with a majority that can.</summary>
    internal static bool Commits(ClusterHealth health, ShardFacts shard, ReplicaFacts[] voters, NodeFacts[] stopped)
    {
        var able = voters.Where(voter => voter.Condition is Current or Damaged or Rebuilding).Select(voter => voter.Node)
            .Except(stopped).ToList();
        return able.Select(leader => able.FindAll(other => !leader.Unheard.Contains(other.Id) && !other.Unheard.Contains(leader.Id)))
            .Any(copies => 2 * copies.Count > voters.Length && (shard.IsMeta || health.Policies[0] switch
            {
                (CommitPolicy.All, _) => copies.Count == voters.Length,
                (CommitPolicy.AckN, var others) => copies.Count > others,
                (CommitPolicy.Regions, var regions) => copies.DistinctBy(node => node.Region).Count() >= regions,
                _ => true,
            }));
    }

    [Fact]
    public void While_a_node_rebuilds_its_databases_only_that_node_may_stop()
    {
        NodeFacts[] nodes = [.. Ids[..3].Select((id, i) => new NodeFacts(id, $"n{i}", NodeDuty.Serving, IsReached: true, []))];
        ReplicaFacts[] replicas = [.. nodes.Select((node, i) => new ReplicaFacts(node, Votes: true, i == 2 ? Rebuilding : Current))];
        var health = new ClusterHealth(3, nodes, [ShardOf(ShardId.Meta), ShardOf(0)]);
        Assert.Equal("n2 still rebuilds its SQLite databases or buckets", health.WhyNotStop(Ids[0]));
        Assert.Equal(health.WhyNotStop(Ids[0]), health.WhyNotReplicated(Ids[1]));
        Assert.Equal((null, 1), (health.WhyNotStop(Ids[2]), health.Spare));

        ShardFacts ShardOf(int shard) => new(shard, 1, Ids[0], replicas, [.. Ids[..3]]);
    }

    private static IEnumerable<T[]> Subsets<T>(T[] all) =>
        Enumerable.Range(0, 1 << all.Length).Select(mask => all.Where((_, i) => (mask >> i & 1) == 1).ToArray());

    internal static ClusterHealth RandomCluster(Random random)
    {
        var (ids, replicas, rarity) = (Ids[..random.Next(1, 8)], random.GetItems([1, 2, 3, 3, 3, 4, 5, 5, 7], 1)[0], random.Next(5, 40));
        NodeFacts[] nodes = [.. ids.Select((id, i) => new NodeFacts(
            id, $"n{i}", Rarely() ? (NodeDuty)random.Next(1, 3) : NodeDuty.Serving, IsReached: !Rarely(),
            Rarely() ? [.. ids.Where(other => other != id && random.Next(2) == 0)] : []) { Region = $"r{random.Next(3)}" })];
        WritePolicy[] policies = [WritePolicy.Quorum, WritePolicy.Quorum, WritePolicy.All, WritePolicy.AckN(2), WritePolicy.Regions(2)];
        return new(replicas, nodes, [.. Enumerable.Range(ShardId.Meta, random.Next(2, 5)).Select(ShardOf)])
        {
            Policies = random.GetItems(policies, 1),
        };

        bool Rarely() => random.Next(rarity) == 0;

        ShardFacts ShardOf(int shard)
        {
            int count = Rarely() ? random.Next(1, 8) : shard == ShardId.Meta ? 5 : replicas;
            ReplicaFacts[] all = [.. nodes.OrderBy(_ => random.Next()).Take(count).Select((node, i) => new ReplicaFacts(
                node, Votes: i == 0 || !Rarely(),
                !node.IsReached ? Unreached : Rarely() ? random.GetItems(Enum.GetValues<ReplicaCondition>(), 1)[0] : Current))];
            return new(shard, 1, all[0].Node.Id, all, [.. all.Where(_ => !Rarely()).Select(replica => replica.Node.Id)]);
        }
    }
}
