using System.Collections.Immutable;
using Cluster.Actors.Tests.Wire;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Wire;
using Xunit;

namespace Cluster.Shards.Tests.UnsafeRecovery;

public sealed class RecoveryPlanTests
{
    /// <summary>Five nodes, five shards with three replicas each: shard s on nodes s, s+1, s+2.</summary>
    private static readonly TopologyContent Topology = TopologyContent.Initial(Guid.NewGuid(), 5, 3, Enumerable.Range(1, 5).Select(Node));

    [Fact]
    public void Each_shard_keeps_its_quorum_continues_alone_or_is_lost_according_to_its_survivors()
    {
        var plan = RecoveryPlan.Make([Report(0), Report(1)], ["node-3", "node-4", "node-5"]);
        Assert.Equal(ShardRecoveryKind.KeepsQuorum, Fate(plan, 0)); // on 1, 2, 3
        Assert.Equal([Id(0), Id(1)], plan.Content.Placements[0].AsEnumerable());
        Assert.Equal(ShardRecoveryKind.GoesOn, Fate(plan, 1)); // on 2, 3, 4
        Assert.Equal([Id(1)], plan.Content.Placements[1].AsEnumerable());
        Assert.Equal(ShardRecoveryKind.Lost, Fate(plan, 2)); // on 3, 4, 5
        Assert.Single(plan.Content.Placements[2]);
        Assert.Equal([Id(0), Id(1)], plan.Content.Nodes.Select(node => node.Id));
        Assert.Equal(LineageRelation.GivenUp, plan.Content.Lineage.Judge(Topology.Lineage));
        Assert.True(plan.Content.Epoch > Topology.Epoch);
    }

    [Theory, InlineData(0, 1), InlineData(1, 0)]
    public void Survivors_of_an_older_cluster_plan_alike_although_only_one_has_begun_the_upgrade(int first, int second)
    {
        var older = Topology with { Level = 7, RequiredLevel = 7 };
        SurvivorReport[] reports =
        [
            Report(0) with { Topology = older with { RequiredLevel = 10 } },
            Report(1) with { Topology = older with { Epoch = older.Epoch + 1, Replicas = 4 } },
        ];
        var plan = RecoveryPlan.Make([reports[first], reports[second]], ["node-3", "node-4", "node-5"]);
        Assert.Equal((7, 10, 4), (plan.Content.Level, plan.Content.RequiredLevel, plan.Content.Replicas));
    }

    /// <summary>The lost nodes may already have used the level, and their records are in the survivors' logs.</summary>
    [Fact]
    public void A_recovery_during_a_raise_keeps_the_required_level()
    {
        string[] givenUp = ["node-3", "node-4", "node-5"];
        var required = Topology with { Epoch = Topology.Epoch + 1, RequiredLevel = 11 };
        var plan = RecoveryPlan.Make([Report(0), Report(1) with { Topology = required }], givenUp);
        Assert.Equal((10, 11), (plan.Content.Level, plan.Content.RequiredLevel));
        Assert.Equal(
            (10, 11), (TopologyContent.Decode(plan.Content.Encode()).Level, TopologyContent.Decode(plan.Content.Encode()).RequiredLevel));
    }

    [Fact]
    public void The_newest_log_is_chosen_even_if_it_may_lack_records()
    {
        var wide = TopologyContent.Initial(Guid.NewGuid(), 1, 5, Topology.Nodes);
        string[] givenUp = ["node-3", "node-4", "node-5"];
        var longer = Report(0, lastTerm: 7, lastLsn: 100, wide);
        var newer = Report(1, lastTerm: 8, lastLsn: 90, wide);
        Assert.Equal(Id(1), Holder(RecoveryPlan.Make([longer, newer], givenUp)));
        newer = newer with { Shards = [.. newer.Shards.Select(held => held with { Counts = false })] };
        Assert.Equal(Id(1), Holder(RecoveryPlan.Make([longer, newer], givenUp)));
        Assert.Equal(Id(1), Holder(RecoveryPlan.Make([newer], ["node-1", .. givenUp])));

        static Guid Holder(RecoveryPlan plan) => plan.Shards.Single(shard => shard is { Shard: 0, Fate: ShardRecoveryKind.GoesOn }).Holder;
    }

    /// <summary>Voters are nodes 1 to 3. Every order of three logs, with and without doubt, for each set of survivors.</summary>
    [Theory]
    [InlineData(0, 3, 4)]
    [InlineData(0, 1, 3)]
    public void No_survivor_has_a_newer_log_than_the_holder_and_a_quorum_is_never_overruled(int first, int second, int third)
    {
        int[] nodes = [first, second, third];
        var topology = TopologyContent.Initial(Guid.NewGuid(), 1, 3, Topology.Nodes);
        string[] givenUp = [.. Enumerable.Range(0, 5).Except(nodes).Select(node => $"node-{node + 1}")];
        (long Term, long Lsn)[] ends = [(3, 100), (3, 2_000_000), (9, 1_000_000)];
        HeldShard[] kinds = [.. ends.SelectMany(end => Enumerable.Range(0, 2)
            .Select(counts => new HeldShard(0, end.Term, end.Lsn, 0, 0, counts == 1, topology.Placements[0])))];
        foreach (var held in from a in kinds from b in kinds from c in kinds select new[] { a, b, c })
        {
            var plan = RecoveryPlan.Make([.. nodes.Select((node, i) => new SurvivorReport(Id(node), topology, [held[i]]))], givenUp);
            var outcome = plan.Shards.Single(shard => shard.Shard == 0);
            bool elects = second == 1 && held[0].Counts && held[1].Counts;
            Assert.Equal(elects ? ShardRecoveryKind.KeepsQuorum : ShardRecoveryKind.GoesOn, outcome.Fate);
            if (elects) continue;
            var chosen = held[Array.FindIndex(nodes, node => Id(node) == outcome.Holder)];
            Assert.Equal(held.Max(replica => (replica.LastTerm, replica.LastLsn)), (chosen.LastTerm, chosen.LastLsn));
        }
    }

    [Theory]
    [InlineData(90, ShardRecoveryKind.KeepsQuorum)]
    [InlineData(110, ShardRecoveryKind.GoesOn)]
    internal void A_learner_counts_for_a_quorum_only_if_a_newer_log_has_promoted_it(long learnerLsn, ShardRecoveryKind fate)
    {
        var voter = new SurvivorReport(Id(0), Topology, [new HeldShard(0, 3, 100, 0, 0, true, [Id(0), Id(1), Id(2)])]);
        var learner = new SurvivorReport(Id(1), Topology, [new HeldShard(0, 3, learnerLsn, 0, 0, true, [Id(0), Id(2)])]);
        Assert.Equal(fate, Fate(RecoveryPlan.Make([voter, learner], ["node-3", "node-4", "node-5"]), 0));
    }

    [Fact]
    public void Survivors_derive_the_same_lineage_only_from_the_same_reports()
    {
        string[] givenUp = ["node-3", "node-4", "node-5"];
        var here = RecoveryPlan.Make([Report(0), Report(1)], givenUp);
        var there = RecoveryPlan.Make([SurvivorReport.Decode(Report(1).Encode()), Report(0)], givenUp);
        Assert.Equal(LineageRelation.Same, here.Content.Lineage.Judge(there.Content.Lineage));
        Assert.Equal(here.Content.Encode(), there.Content.Encode());
        var alone = RecoveryPlan.Make([Report(0)], ["node-2", .. givenUp]);
        Assert.Equal(LineageRelation.Parted, here.Content.Lineage.Judge(alone.Content.Lineage));
    }

    [Theory]
    [InlineData("node-3,node-4", "--give-up node-5")]
    [InlineData("node-3,node-4,node-5,node-2", "node-2 cannot be given up")]
    [InlineData("node-3,node-4,node-6", "there is no node node-6")]
    public void An_invalid_list_of_given_up_nodes_is_rejected(string givenUp, string refusal) =>
        Assert.Contains(refusal, Refusal([Report(0), Report(1)], givenUp.Split(',')));

    [Fact]
    public void Recovery_is_rejected_if_every_shard_has_a_quorum() =>
        Assert.Contains(
            "the survivors have a majority of every shard's replicas", Refusal([Report(0), Report(1), Report(2), Report(3)], ["node-5"]));

    [Fact]
    public void Reports_of_different_generations_are_rejected()
    {
        var newer = Report(1) with { Topology = Topology with { RecoveryGeneration = 1, Recovery = Guid.NewGuid() } };
        Assert.Contains("different clusters or recovery generations", Refusal([Report(0), newer], ["node-3", "node-4", "node-5"]));
    }

    [Fact]
    public void A_damaged_report_causes_a_typed_error_and_bounded_allocation() => Damage.Inflict(
        [Report(0).Encode()], (_, bytes) => SurvivorReport.Decode(bytes), e => e is WireFormatException, bytesPerByte: 64);

    private static string Refusal(SurvivorReport[] reports, string[] givenUp) =>
        Assert.Throws<RecoveryRefusedException>(() => RecoveryPlan.Make(reports, givenUp)).Message;

    private static ShardRecoveryKind Fate(RecoveryPlan plan, int shard) => plan.Shards.Single(outcome => outcome.Shard == shard).Fate;

    private static SurvivorReport Report(int node, long lastTerm = 3, long lastLsn = 10, TopologyContent? topology = null)
    {
        topology ??= Topology;
        var held = ImmutableArray.CreateBuilder<HeldShard>();
        for (int shard = ShardId.Meta; shard < topology.ShardCount; shard++)
        {
            var voters = shard == ShardId.Meta ? topology.MetaVoters : topology.Placements[shard];
            if (voters.Contains(Id(node))) held.Add(new HeldShard(shard, lastTerm, lastLsn, lastLsn - 1, 0, true, voters));
        }

        return new SurvivorReport(Id(node), topology, held.ToImmutable());
    }

    private static Guid Id(int node) => Topology.Nodes[node].Id;

    private static NodeEntry Node(int number) =>
        new(new Guid(number, 0, 0, new byte[8]), $"node-{number}", $"akka.tcp://c@127.0.0.1:{4052 + number}", $"127.0.0.1:{7378 + number}",
            "", "");
}
