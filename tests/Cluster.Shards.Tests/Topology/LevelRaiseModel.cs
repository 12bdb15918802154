using Cluster.Commands.Collections;
using Cluster.Shards.Topology.Bootstrap;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

/// <summary>
/// A seeded model in which nodes restart with one of three builds while others request raises. The meta shard is a list of committed
/// topologies that any running node may extend (TopologyActor.T2). Topologies and reports may be delayed or lost.
/// </summary>
internal sealed class LevelRaiseModel
{
    private static readonly FeatureRange[] Builds = [new(1, 10), new(10, 11), new(10, 12)];

    private readonly Random _random;
    private readonly int _seed;
    private readonly List<Node> _nodes = [];
    private TopologyContent _newest;

    public LevelRaiseModel(int seed)
    {
        _seed = seed;
        _random = new Random(seed);
        var entries = Enumerable.Range(1, 3).Select(EntryOf).ToArray();
        _newest = TopologyContent.Initial(new Guid(seed, 0, 0, new byte[8]), 1, 3, entries);
        foreach (var entry in entries) _nodes.Add(new Node(entry, _newest) { Build = Builds[0], Runs = true });
    }

    public int Raises { get; private set; }

    public int Refusals { get; private set; }

    public void Step()
    {
        var node = _nodes[_random.Next(_nodes.Count)];
        switch (_random.Next(12))
        {
            case 0: // Killed, and back with any build, newer ones more often.
                node.Runs = false;
                Start(node, Builds[Math.Max(_random.Next(Builds.Length), _random.Next(Builds.Length))]);
                break;
            case 1:
                node.Runs = false;
                break;
            case 2 when node.Runs:
                Propose(node, LevelRules.Begin(node.Content, id => _random.Next(3) == 0 ? null : node.Heard(id)).Changed);
                break;
            case 3 when node.Runs:
                Propose(node, LevelRules.Finish(node.Content, node.Heard));
                break;
            case 4 when node.Runs && _nodes.Count < 5 && _random.Next(20) == 0:
                Join(node);
                break;
            case < 8 when node.Runs:
                TakeUp(node, storesIt: _random.Next(4) > 0);
                break;
            default:
                if (node.Runs) Report(node, lossPercent: 40);
                break;
        }

        Check();
    }

    /// <summary>Upgrades every node and delivers all messages.</summary>
    public void Settle()
    {
        foreach (var node in _nodes)
        {
            node.Runs = false;
            Start(node, Builds[^1]);
        }

        for (int round = 0; round < 4; round++)
        {
            foreach (var node in _nodes) TakeUp(node, storesIt: true);
            foreach (var node in _nodes) Report(node, lossPercent: 0);
            Propose(
                _nodes[0],
                LevelRules.Finish(_nodes[0].Content, _nodes[0].Heard) ?? LevelRules.Begin(_nodes[0].Content, _nodes[0].Heard).Changed);
            Check();
        }

        foreach (var node in _nodes) TakeUp(node, storesIt: true);
        Assert.True(
            _newest.Level == 12 && _nodes.All(node => node.Runs), $"seed {_seed}: level {_newest.Level}, required {_newest.RequiredLevel}");
    }

    private static NodeEntry EntryOf(int number) =>
        new(new Guid(number, 0, 0, new byte[8]), $"node-{number}", $"akka.tcp://c@h:{number}", "", "", "");

    private void Check()
    {
        int used = _nodes.Where(node => node.Runs).Max(node => (int?)node.Content.Level) ?? 10;
        foreach (var node in _nodes)
        {
            // M9
            Assert.True(
                node.Disk.RequiredLevel >= used,
                $"seed {_seed}: {node.Entry.Name} may receive what begins at {used}, and its folder requires {node.Disk.RequiredLevel}");
            // M10
            Assert.True(
                !node.Runs || node.Build.Highest >= used, $"seed {_seed}: {node.Entry.Name} runs at {node.Build}, and {used} is used");
        }
    }

    private void Propose(Node leader, TopologyContent? next)
    {
        if (next is null || leader.Content.Epoch != _newest.Epoch) return;
        Assert.True(next.Level >= _newest.Level && next.RequiredLevel >= _newest.RequiredLevel, $"seed {_seed}: lowered"); // M11
        if (next.Level > _newest.Level) Raises++;
        _newest = next;
        TakeUp(leader, storesIt: _random.Next(2) > 0);
    }

    /// <summary>
    /// Like the topology actor, the node exits on an unsupported level. It stores an adopted topology later, unless it is killed first.
    /// </summary>
    private void TakeUp(Node node, bool storesIt)
    {
        if (!node.Runs) return;
        if (node.Build.Refusal(node.Entry.Name, _newest.RequiredLevel) is not null)
        {
            node.Runs = false;
            Refusals++;
            return;
        }

        if (_newest.IsNewerThan(node.Content)) node.Content = _newest;
        if (storesIt) node.Disk = TopologyContent.Decode(node.Content.Encode());
    }

    private void Report(Node from, int lossPercent)
    {
        foreach (var to in _nodes)
            if (to.Runs && (to == from || _random.Next(100) >= lossPercent))
                to.Reports[from.Entry.Id] = new NodeLevels(from.Build, from.Disk.RequiredLevel);
    }

    private void Start(Node node, FeatureRange build)
    {
        if (new BootstrapState(null, [], node.Disk).Refusal("data", null, build) is not null)
        {
            Refusals++;
            return;
        }

        node.Build = build;
        node.Runs = true;
        node.Content = node.Disk;
        node.Reports.Clear();
    }

    /// <summary>It has the topology on its disk before it begins.</summary>
    private void Join(Node leader)
    {
        var entry = EntryOf(_nodes.Count + 1);
        var build = Builds[_random.Next(Builds.Length)];
        if (leader.Content.Epoch != _newest.Epoch || build.Refusal(entry.Name, _newest.RequiredLevel) is not null) return;
        Propose(leader, leader.Content.WithAnnounced(entry));
        _nodes.Add(new Node(entry, _newest) { Build = build, Runs = true });
    }

    private sealed class Node(NodeEntry entry, TopologyContent disk)
    {
        public NodeEntry Entry { get; } = entry;

        public required FeatureRange Build { get; set; }

        public required bool Runs { get; set; }

        public TopologyContent Content { get; set; } = disk;

        public TopologyContent Disk { get; set; } = disk;

        public Dictionary<Guid, NodeLevels> Reports { get; } = [];

        public NodeLevels? Heard(Guid node) => Reports.TryGetValue(node, out var levels) ? levels : null;
    }
}
