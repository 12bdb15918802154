using System.Collections.Immutable;
using Cluster.Commands.Collections;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Wire;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

/// <summary>The bootstrap rule over a lossy network, with crashes between any two steps: a seed replays a run.</summary>
public sealed class BootstrapTests
{
    [Fact]
    public void A_single_node_bootstraps_alone()
    {
        var run = new Run(seed: 1, nodes: 1);
        run.Settle(10);
        Assert.NotNull(run.Nodes[0].Core.Committed);
        Assert.Equal(16, run.Nodes[0].Core.Committed!.ShardCount);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Possible_founders_join_an_existing_cluster_that_they_discover(int expect)
    {
        for (int seed = 1; seed <= Loops.Of(30); seed++)
        {
            var run = new Run(seed, expect);
            run.Settle(20);
            for (int i = 0; i < expect; i++) run.Add();
            run.AwaitSeeds();
            run.Settle(20);
            run.Admits = true;
            run.Settle(20);
            run.CheckOneCluster();
            Assert.All(run.Nodes, node => Assert.NotNull(node.Core.Committed));
        }
    }

    [Fact]
    public void No_cluster_forms_if_any_one_founder_has_heard_of_an_existing_one()
    {
        for (int seed = 1; seed <= Loops.Of(30); seed++)
        {
            var run = new Run(seed, nodes: 3);
            var member = new NodeEntry(Guid.NewGuid(), "member", "akka.tcp://cluster@127.0.0.1:5053", "", "", "");
            run.Nodes[0].Core.Heard(new ContactInfo(false, member, 1, 1, true, Guid.NewGuid(), 3, [], "", [], 1), now: 1);
            run.Settle(20);
            Assert.All(run.Nodes, node => Assert.Null(node.Core.Committed));
            Assert.Null(run.Nodes[0].Store.State.Stored);
        }
    }

    [Fact]
    public void No_cluster_forms_while_any_one_founder_waits_for_a_seed_node()
    {
        for (int seed = 1; seed <= Loops.Of(30); seed++)
        {
            var run = new Run(seed, nodes: 3);
            run.Nodes[0].SilentSeed = "a seed";
            run.Settle(20);
            Assert.All(run.Nodes, node => Assert.Null(node.Core.Committed));
            Assert.Contains("waiting for the seed node a seed", run.Nodes[0].Core.Waiting);
            run.Nodes[0].SilentSeed = null;
            run.Settle(20);
            Assert.All(run.Nodes, node => Assert.NotNull(node.Core.Committed));
        }
    }

    [Fact]
    public void Sole_founders_that_start_together_form_one_cluster()
    {
        for (int seed = 1; seed <= Loops.Of(30); seed++)
        {
            var run = new Run(seed, nodes: 1) { Admits = true };
            for (int i = 0; i <= seed % 3; i++) run.Add();
            run.AwaitSeeds();
            run.Settle(20);
            run.CheckOneCluster();
            Assert.All(run.Nodes, node => Assert.NotNull(node.Core.Committed));
        }
    }

    [Fact]
    public void A_node_that_only_joins_does_not_hold_up_a_founder()
    {
        var founder = new Run(seed: 1, nodes: 1).Nodes[0];
        var joiner = founder.Entry with { Id = Guid.Empty };
        founder.Core.Heard(new ContactInfo(false, joiner, 1, 1, false, Guid.Empty, Expect: 0, [], "", [], 0), now: 1);
        founder.Core.Tick(now: 1);
        Assert.NotNull(founder.Core.Committed);
    }

    [Fact]
    public void One_node_of_three_forms_no_cluster_and_reports_what_it_waits_for()
    {
        var run = new Run(seed: 1, nodes: 3);
        run.Nodes[1].Up = run.Nodes[2].Up = false;
        run.Settle(50);
        Assert.Null(run.Nodes[0].Core.Committed);
        Assert.Contains("bootstrap-expect = 3", run.Nodes[0].Core.Waiting);
    }

    [Fact]
    public void More_founders_than_expected_form_one_cluster_whenever_the_others_arrive()
    {
        for (int seed = 1; seed <= Loops.Of(300); seed++)
        {
            var run = new Run(seed, nodes: 3) { Admits = true };
            for (int step = 0; step < 40; step++)
            {
                if (step == seed % 5) run.Add();
                if (step == seed % 7) run.Add();
                run.Step(lossPercent: seed % 4 * 15, crashPercent: seed % 3 * 4);
                run.CheckOneCluster();
            }

            foreach (var node in run.Nodes) node.Up = true;
            run.Settle(40);
            run.CheckOneCluster();
            Assert.All(run.Nodes, node => Assert.True(node.Core.Committed is not null, $"seed {seed}: {node.Core.Waiting}"));
        }
    }

    [Fact]
    public void A_founder_names_its_silent_seed_and_a_founder_that_expects_another_number()
    {
        var run = new Run(seed: 1, nodes: 3);
        var core = run.Nodes[0].Core;
        core.Tick(now: 1, unreachableSeed: "a seed");
        Assert.EndsWith("the seed node a seed does not answer", core.Waiting);
        core.Heard(new ContactInfo(false, run.Nodes[1].Entry, 1, 1, false, Guid.Empty, Expect: 5, [], "", [], 0), now: 2);
        core.Tick(now: 2);
        Assert.Contains("node-2 has bootstrap-expect = 5", core.Waiting);
    }

    [Fact]
    public void Exactly_one_cluster_forms_despite_message_loss_and_crashes()
    {
        for (int seed = 1; seed <= Loops.Of(300); seed++)
        {
            var run = new Run(seed, nodes: 2 + seed % 4);
            for (int step = 0; step < 150; step++)
            {
                run.Step(lossPercent: 30, crashPercent: 10);
                run.CheckOneCluster();
            }

            foreach (var node in run.Nodes) node.Up = true;
            run.Settle(120);
            run.CheckOneCluster();
            Assert.All(
                run.Nodes, n => Assert.True(n.Core.Committed is not null, $"seed {seed}: {n.Entry.Name} has no cluster: {n.Core.Waiting}"));
        }
    }

    [Fact]
    public void A_folder_lost_before_the_commit_never_makes_two_clusters()
    {
        for (int seed = 1; seed <= Loops.Of(300); seed++)
        {
            var run = new Run(seed, nodes: 3);
            for (int step = 0; step < 200; step++)
            {
                run.Step(lossPercent: 40, crashPercent: 5);
                if (step == 5 + seed % 40) run.Wipe(seed % 3);
                run.CheckOneCluster();
            }
        }
    }

    /// <summary>After any message one founder loses its disk, another is down, and new nodes make up the expected number.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_founder_never_enters_a_second_cluster_wherever_the_bootstrap_is_interrupted(int newcomers)
    {
        int halfBorn = 0;
        for (int seed = 1; seed <= Loops.Of(60); seed++)
        {
            for (int messages = 0; messages <= 6; messages++)
            {
                var run = new Run(seed, nodes: 3) { MessagesLeft = messages };
                run.Settle(6);
                if (run.Nodes[1].Core.Committed is not null && run.Nodes[2].Core.Committed is null) halfBorn++;
                run.MessagesLeft = int.MaxValue;
                run.Wipe(0);
                run.Nodes[1].Up = false;
                // Two newcomers form a cluster with the wiped node before the third founder is back.
                run.Nodes[2].Up = newcomers == 1;
                for (int i = 0; i < newcomers; i++) run.Add();
                for (int round = 0; round < 4; round++)
                {
                    run.Restart();
                    run.Settle(10);
                    run.CheckNoNodeInTwoClusters();
                    run.Nodes[2].Up = run.Admits = true;
                }
            }
        }

        Assert.True(halfBorn > 0);
    }

    [Fact]
    public void A_node_left_with_a_dead_proposal_joins_the_cluster_that_the_others_have_formed()
    {
        int left = 0;
        for (int seed = 1; seed <= Loops.Of(60); seed++)
        {
            var run = new Run(seed, nodes: 3) { MessagesLeft = 2, Admits = true };
            run.Settle(6);
            var late = run.Nodes.MaxBy(node => node.Entry.Id)!;
            var held = late.Store.State.Stored!;
            run.MessagesLeft = int.MaxValue;
            // All three have refused it, and only the other two know that.
            foreach (var node in run.Nodes) node.Store.Save(new BootstrapState(node == late ? held : null, [held.Id], null));
            late.Up = false;
            run.Add();
            run.Restart();
            run.Settle(20);
            if (late.Store.State.Stored is not null && run.Nodes[3].Core.Committed is not null) left++;
            late.Up = true;
            run.Settle(20);
            run.CheckOneCluster();
            Assert.True(late.Core.Committed is not null, $"seed {seed}: {late.Core.Waiting}");
        }

        Assert.Equal(Loops.Of(60), left);
    }

    [Fact]
    public void A_newcomer_joins_the_cluster_that_it_meets_instead_of_forming_another()
    {
        var run = new Run(seed: 7, nodes: 3);
        run.Settle(40);
        run.Wipe(2);
        run.Settle(40);
        Assert.Null(run.Nodes[2].Core.Committed);
        Assert.Contains(run.Announced, a => a.Node.Id == run.Nodes[2].Entry.Id && a.ClusterId == run.Nodes[0].Core.Committed!.ClusterId);
    }

    [Fact]
    public void A_new_cluster_starts_at_the_highest_level_that_all_its_nodes_support()
    {
        var run = new Run(seed: 5, nodes: 3);
        run.Levels["node-2"] = new FeatureRange(1, 10);
        run.Restart();
        run.Settle(40);
        Assert.All(run.Nodes, node => Assert.Equal((10, 10), (node.Core.Committed!.Level, node.Core.Committed.RequiredLevel)));

        run = new Run(seed: 5, nodes: 3);
        run.Settle(40);
        Assert.All(run.Nodes, node => Assert.Equal(FeatureRange.OfThisBuild.Highest, node.Core.Committed!.Level));
    }

    [Fact]
    public void Builds_without_a_common_level_form_no_cluster_and_report_why()
    {
        var run = new Run(seed: 5, nodes: 3);
        run.Levels["node-2"] = new FeatureRange(FeatureRange.OfThisBuild.Highest + 1, FeatureRange.OfThisBuild.Highest + 2);
        run.Restart();
        run.Settle(40);
        Assert.All(run.Nodes, node => Assert.Null(node.Core.Committed));
        Assert.Contains(run.Nodes, node => node.Core.Waiting.Contains("no feature level in common", StringComparison.Ordinal));
    }

    /// <summary>The proposal was made for the build that ran there before.</summary>
    [Fact]
    public void A_node_restarted_with_an_older_build_confirms_only_a_level_that_it_supports()
    {
        for (int seed = 1; seed <= Loops.Of(100); seed++)
        {
            var run = new Run(seed, nodes: 3);
            for (int step = 0; step < 1 + seed % 6; step++) run.Step(lossPercent: 50, crashPercent: 0);
            run.Levels["node-3"] = new FeatureRange(1, 10);
            // A proposal that it confirmed earlier may commit while it is down. Its process then refuses to start.
            bool confirmed = run.Nodes[2].Store.State is not { Stored: null, Committed: null };
            run.Restart();
            run.Settle(120);
            run.CheckOneCluster();
            Assert.All(run.Nodes, node => Assert.True(node.Core.Committed is not null, $"seed {seed}: {node.Core.Waiting}"));
            if (!confirmed) Assert.Equal(10, run.Nodes[2].Core.Committed!.Level);
        }
    }

    [Fact]
    public void State_survives_its_encoding()
    {
        var run = new Run(seed: 3, nodes: 3);
        run.Settle(40);
        var state = run.Nodes[1].Store.State with { Refused = [Guid.NewGuid(), Guid.NewGuid()] };
        var back = BootstrapState.Decode(state.Encode(), state.Format);
        Assert.Equal(state.Refused.AsEnumerable(), back.Refused.AsEnumerable());
        Assert.Equal(state.Committed!.Encode(), back.Committed!.Encode());
        Assert.Throws<WireFormatException>(() => BootstrapState.Decode(state.Encode().AsMemory(0, 40), state.Format));
    }

    internal sealed class MemoryStore : IBootstrapStore
    {
        public BootstrapState State { get; private set; } = BootstrapState.Empty;

        public BootstrapState Load() => State;

        public void Save(BootstrapState state) => State = BootstrapState.Decode(state.Encode(), state.Format);
    }

    internal sealed class Node
    {
        public required NodeEntry Entry { get; init; }

        public required MemoryStore Store { get; init; }

        public required BootstrapCore Core { get; set; }

        public bool Up { get; set; } = true;

        public string? SilentSeed { get; set; }
    }

    internal sealed class Run
    {
        private readonly Random _random;
        private readonly List<(string From, string To, object Message)> _wire = [];
        private readonly int _expect;
        private long _now = 1_000_000_000;
        private string? _silentSeed;

        public Run(int seed, int nodes)
        {
            _random = new Random(seed);
            _expect = nodes;
            for (int i = 0; i < nodes; i++) Nodes.Add(NewNode(i));
        }

        public List<Node> Nodes { get; } = [];

        public List<Announce> Announced { get; } = [];

        /// <summary>The levels of nodes that run another build from their next start.</summary>
        public Dictionary<string, FeatureRange> Levels { get; } = [];

        /// <summary>The users and settings of the nodes, from their next start.</summary>
        public Dictionary<string, SharedConfig?> Foundings { get; } = [];

        /// <summary>Messages other than contacts that are still delivered.</summary>
        public int MessagesLeft { get; set; } = int.MaxValue;

        /// <summary>A cluster adds the nodes that announce themselves, as its meta shard does.</summary>
        public bool Admits { get; set; }

        public void Add() => Nodes.Add(NewNode(Nodes.Count));

        public void CheckNoNodeInTwoClusters()
        {
            var clusters = Nodes.Select(node => node.Core.Committed).OfType<TopologyContent>().ToList();
            foreach (var node in Nodes)
            {
                int count = clusters.Where(c => c.Find(node.Entry.Id) is not null).DistinctBy(c => c.ClusterId).Count();
                Assert.True(count <= 1, $"{node.Entry.Name} is a member of {count} clusters");
            }
        }

        public void Restart()
        {
            foreach (var node in Nodes) node.Core = Start(node.Entry, node.Store);
        }

        public void Wipe(int index) => Nodes[index] = NewNode(index);

        /// <summary>The step in which the first contacts are still on their way.</summary>
        public void AwaitSeeds()
        {
            _silentSeed = "a seed";
            Step(0, 0);
            _silentSeed = null;
        }

        public void Settle(int steps)
        {
            for (int i = 0; i < steps; i++) Step(0, 0);
        }

        public void Step(int lossPercent, int crashPercent)
        {
            _now += 300_000;
            foreach (var node in Nodes)
            {
                if (_random.Next(100) < crashPercent) node.Up = !node.Up;
                if (!node.Up)
                {
                    node.Core = Start(node.Entry, node.Store);
                    continue;
                }

                foreach (var other in Nodes)
                {
                    if (other == node) continue;
                    _wire.Add((node.Entry.Remote, other.Entry.Remote, new ContactInfo(
                        false, node.Entry, 1, 1, node.Core.Committed is not null, node.Core.Committed?.ClusterId ?? Guid.Empty, _expect,
                        node.Core.Sees(_now), "", [], 0, Levels: LevelsOf(node.Entry.Name))));
                }

                node.Core.Tick(_now, node.SilentSeed ?? _silentSeed);
                Collect(node);
            }

            for (int round = 0; round < 6 && _wire.Count > 0; round++)
            {
                var batch = _wire.ToArray();
                _wire.Clear();
                foreach (var (from, to, message) in batch)
                {
                    var node = Nodes.Find(n => n.Entry.Remote == to);
                    if (node is null || !node.Up || _random.Next(100) < lossPercent) continue;
                    Deliver(node, from, message);
                    Collect(node);
                }
            }
        }

        public void CheckOneCluster()
        {
            Guid? cluster = null;
            foreach (var node in Nodes)
            {
                if (node.Store.State.Committed is not { } committed) continue;
                cluster ??= committed.ClusterId;
                Assert.Equal(cluster, committed.ClusterId);
            }
        }

        private void Deliver(Node node, string from, object message)
        {
            if (message is not ContactInfo && MessagesLeft-- <= 0) return;
            switch (message)
            {
                case ContactInfo m: node.Core.Heard(m, _now); break;
                case Propose m: node.Core.On(m, from); break;
                case ProposalConfirmed m: node.Core.On(m); break;
                case ProposalConflict m: node.Core.On(m); break;
                case AbandonProposal m: node.Core.On(m, from); break;
                case ProposalRefused m: node.Core.On(m); break;
                case TopologyCommitted m: node.Core.On(m); break;
                case Announce m:
                    Announced.Add(m);
                    if (Admits && node.Core.Committed?.WithAnnounced(m.Node) is { } grown) node.Core.Keep(grown);
                    if (node.Core.Committed?.Find(m.Node.Id) is not null)
                        _wire.Add((node.Entry.Remote, m.Node.Remote, new TopologyCommitted(node.Core.Committed)));
                    break;
            }
        }

        private void Collect(Node node)
        {
            foreach (var (remote, message) in node.Core.Outbox) _wire.Add((node.Entry.Remote, remote, message));
            node.Core.Outbox.Clear();
        }

        private Node NewNode(int index)
        {
            var entry = new NodeEntry(NewId(), $"node-{index + 1}", $"akka.tcp://cluster@127.0.0.1:{4053 + index}", "", "", "");
            var store = new MemoryStore();
            return new Node { Entry = entry, Store = store, Core = Start(entry, store) };
        }

        private BootstrapCore Start(NodeEntry entry, MemoryStore store) =>
            new(entry, _expect, 16, 3, store, NewId, LevelsOf(entry.Name)) { Founding = Foundings.GetValueOrDefault(entry.Name) };

        private FeatureRange LevelsOf(string node) => Levels.GetValueOrDefault(node, FeatureRange.OfThisBuild);

        private Guid NewId()
        {
            Span<byte> bytes = stackalloc byte[16];
            _random.NextBytes(bytes);
            return new Guid(bytes);
        }
    }
}
