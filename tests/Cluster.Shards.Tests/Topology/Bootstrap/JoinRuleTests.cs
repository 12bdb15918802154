using System.Collections.Immutable;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

public sealed class JoinRuleTests
{
    private const long Second = 1_000_000;

    private static readonly NodeEntry[] Nodes =
        [.. Enumerable.Range(1, 3).Select(i =>
            new NodeEntry(new Guid(i, 0, 0, new byte[8]), $"node-{i}", $"akka.tcp://cluster@127.0.0.1:{4052 + i}", "", "", ""))];

    private static readonly TopologyContent Topology = TopologyContent.Initial(Guid.NewGuid(), 4, 3, Nodes);

    [Fact]
    public void No_Akka_cluster_forms_without_a_majority()
    {
        var core = new JoinCore(Nodes[0]);
        Assert.Equal(JoinStep.Wait, core.Decide(Topology, [], false, 0).Step);
    }

    [Fact]
    public void The_remaining_nodes_form_a_cluster_without_the_first_seed_after_five_seconds_together()
    {
        var core = new JoinCore(Nodes[1]);
        long now = 0;
        for (; now < 15 * Second; now += Second)
        {
            if (now >= 10 * Second) core.Heard(Info(2), now);
            Assert.Equal(JoinStep.Wait, core.Decide(Topology, [], false, now).Step);
        }

        var decision = core.Decide(Topology, [], false, now);
        Assert.Equal(JoinStep.AskForGrants, decision.Step);
        Assert.Equal([Nodes[2].Remote], decision.Ask.AsEnumerable());
        core.OnAnswer(Nodes[1].Id, core.OnRequest(Nodes[1].Id, "", now), now);
        core.OnAnswer(Nodes[2].Id, true, now);
        Assert.Equal(JoinStep.Form, core.Decide(Topology, [], false, now).Step);
    }

    [Theory]
    [InlineData(1, JoinStep.Form)]
    [InlineData(3, JoinStep.AskForGrants)]
    internal void A_node_that_hears_every_other_does_not_wait(int nodes, JoinStep step)
    {
        var core = new JoinCore(Nodes[0]);
        for (int node = 1; node < nodes; node++) core.Heard(Info(node), 0);
        Assert.Equal(step, core.Decide(TopologyContent.Initial(Topology.ClusterId, 4, 3, Nodes[..nodes]), [], false, 0).Step);
    }

    [Fact]
    public void A_node_that_is_not_the_lowest_waits_for_the_lowest()
    {
        var core = new JoinCore(Nodes[1]);
        core.Heard(Info(0), 0);
        core.Heard(Info(2), 0);
        Assert.Equal(JoinStep.Wait, core.Decide(Topology, [], false, 0).Step);
    }

    [Fact]
    public void Two_candidates_do_not_both_get_a_grant()
    {
        var core = new JoinCore(Nodes[2]);
        Assert.True(core.OnRequest(Nodes[0].Id, "", 0));
        Assert.True(core.OnRequest(Nodes[0].Id, "", Second));
        Assert.False(core.OnRequest(Nodes[1].Id, "", 2 * Second));
        Assert.True(core.OnRequest(Nodes[1].Id, "", 2 * Second + JoinCore.GrantMicros));
    }

    [Fact]
    public void A_node_that_knows_a_formed_cluster_joins_it_and_gives_no_grant()
    {
        var core = new JoinCore(Nodes[0]);
        core.Heard(Info(1, formed: true), 0);
        Assert.False(core.OnRequest(Nodes[2].Id, core.FormedElsewhere(Topology, 0), 0));
        var decision = core.Decide(Topology, [], false, 0);
        Assert.Equal((JoinStep.Join, Nodes[1].Remote), (decision.Step, decision.Address));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_node_prefers_to_join_a_peer_that_has_answered_it(int answering)
    {
        var core = new JoinCore(Nodes[0]);
        core.Heard(Info(1, formed: true) with { IsAnswer = false }, 0);
        core.Heard(Info(2, formed: true) with { IsAnswer = false }, 0);
        Assert.Equal(JoinStep.Join, core.Decide(Topology, [], false, 0).Step);

        core.Heard(Info(answering, formed: true), 0);
        Assert.Equal(Nodes[answering].Remote, core.Decide(Topology, [], false, 0).Address);
    }

    [Fact]
    public void A_node_outside_the_majority_cluster_rebuilds_after_five_seconds()
    {
        var core = new JoinCore(Nodes[0]);
        ImmutableArray<Guid> alone = [Nodes[0].Id];
        for (long now = 0; now < 5 * Second; now += Second)
        {
            core.Heard(Info(1, formed: true), now);
            Assert.Equal(JoinStep.Wait, core.Decide(Topology, alone, false, now).Step);
        }

        core.Heard(Info(1, formed: true), 5 * Second);
        Assert.Equal(JoinStep.Rebuild, core.Decide(Topology, alone, false, 5 * Second).Step);
    }

    /// <summary>
    /// Node 1 admitted the others and paused before gossiping it, so they formed their own cluster. Its stale member list must neither keep
    /// it from joining them nor make them leave.
    /// </summary>
    [Fact]
    public void A_node_with_a_stale_member_list_joins_the_others_and_they_stay()
    {
        ImmutableArray<Guid> all = [.. Nodes.Select(node => node.Id)];
        ImmutableArray<Guid>[] members = [all, [Nodes[1].Id, Nodes[2].Id], [Nodes[1].Id, Nodes[2].Id]];
        Assert.Equal([JoinStep.Rebuild, JoinStep.Wait, JoinStep.Wait], AfterTenSeconds(Nodes, members));
    }

    /// <summary>Member lists use the topology's addresses, so an unlisted node is absent from them even if it is a member.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void A_moved_or_new_node_does_not_rebuild_before_the_topology_lists_it(int id)
    {
        var core =
            new JoinCore(new NodeEntry(new Guid(id, 0, 0, new byte[8]), $"node-{id}", "akka.tcp://cluster@127.0.0.1:5000", "", "", ""));
        ImmutableArray<Guid> joined = [new Guid(id, 0, 0, new byte[8]), Nodes[1].Id, Nodes[2].Id];
        for (long now = 0; now <= 20 * Second; now += Second)
        {
            core.Heard(Info(1, formed: true), now);
            core.Heard(Info(2, formed: true), now);
            Assert.Equal(JoinStep.Wait, core.Decide(Topology, joined, false, now).Step);
        }
    }

    [Fact]
    public void Of_several_Akka_clusters_of_the_same_nodes_exactly_one_remains_whatever_dead_members_they_list()
    {
        for (int seed = 0; seed < Loops.Of(2_000); seed++)
        {
            var random = new Random(seed);
            NodeEntry[] nodes = [.. Enumerable.Range(1, random.Next(2, 8)).Select(i =>
                new NodeEntry(new Guid(i, 0, 0, new byte[8]), $"node-{i}", $"akka.tcp://cluster@127.0.0.1:{4052 + i}", "", "", ""))];
            int[] clusters = [.. nodes.Select(_ => random.Next(4))];
            // What a cluster lists beyond its members, all from clusters of a higher number: were it mutual, the two would be one.
            var listed = nodes.Select((node, i) => (node.Id, Cluster: clusters[i], AlsoIn: random.Next(4))).ToArray();
            var members = clusters.Select(cluster =>
                listed.Where(node => node.Cluster == cluster || (node.Cluster > cluster && node.AlsoIn == cluster)).Select(node =>
                    node.Id).ToImmutableArray()).ToArray();

            var steps = AfterTenSeconds(nodes, members);
            int[] kept = [.. clusters.Where((_, i) => steps[i] == JoinStep.Wait).Distinct()];
            Assert.True(kept.Length == 1, $"seed {seed}: clusters {string.Join(' ', clusters)}, decided {string.Join(' ', steps)}");
            Assert.All(clusters.Zip(steps), node => Assert.Equal(node.First == kept[0] ? JoinStep.Wait : JoinStep.Rebuild, node.Second));
        }
    }

    [Fact]
    public void A_node_rebuilds_if_the_member_that_welcomed_it_died_before_gossiping()
    {
        var core = new JoinCore(Nodes[0]);
        for (long now = 0; now < 8 * Second; now += Second)
        {
            core.Heard(Info(2, formed: true), now);
            Assert.NotEqual(JoinStep.Rebuild, core.Decide(Topology, [], true, now).Step);
        }

        core.Heard(Info(2, formed: true), 8 * Second);
        Assert.Equal(JoinStep.Rebuild, core.Decide(Topology, [], true, 8 * Second).Step);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_outsider_offers_the_meta_shard_every_fifteen_seconds_and_only_to_members(bool hasMember)
    {
        var core = new JoinCore(Nodes[0]);
        List<(long Second, Guid To)> offers = [];
        for (long now = 0; now <= 40 * Second; now += Second)
        {
            core.Heard(Info(1), now);
            core.Heard(Info(2, formed: hasMember), now);
            foreach (var to in core.MetaSuccessors(Topology, leadsAsOutsider: now >= 5 * Second, now)) offers.Add((now / Second, to));
        }

        Assert.Equal(hasMember ? [(20, Nodes[2].Id), (35, Nodes[2].Id)] : [], offers);
    }

    /// <summary>What each node decides once it has heard for ten seconds which members every other lists.</summary>
    private static JoinStep[] AfterTenSeconds(NodeEntry[] nodes, ImmutableArray<Guid>[] members)
    {
        var topology = TopologyContent.Initial(Topology.ClusterId, 4, 3, nodes);
        var steps = new JoinStep[nodes.Length];
        for (int i = 0; i < nodes.Length; i++)
        {
            var core = new JoinCore(nodes[i]);
            for (long now = 0; now <= 10 * Second; now += Second)
            {
                for (int j = 0; j < nodes.Length; j++)
                    core.Heard(new ContactInfo(true, nodes[j], 1, 1, true, Topology.ClusterId, nodes.Length, [], nodes[j].Remote,
                        members[j], topology.Epoch), now);
                steps[i] = core.Decide(topology, members[i], false, now).Step;
            }
        }

        return steps;
    }

    private static ContactInfo Info(int node, bool formed = false) => new(
        true, Nodes[node], 1, 1, true, Topology.ClusterId, 3, [], formed ? Nodes[node].Remote : "",
        formed ? [Nodes[1].Id, Nodes[2].Id] : [], 1);
}
