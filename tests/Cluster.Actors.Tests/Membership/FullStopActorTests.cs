using Akka.Actor;
using Akka.Event;
using Akka.TestKit.Xunit2;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Shards.Clocks;
using Cluster.Storage;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Membership;

/// <summary>The discovery actor on a folder of feature level 7. The test plays the two other nodes, and the actor's parent.</summary>
public sealed class FullStopActorTests : TestKit, INodeHost
{
    private const string Settings = """
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.test.single-expect-default = 20s
        """;

    private static readonly FeatureRange OlderBuild = new(1, 9);

    private readonly SimulatedFileLayer _files = new();
    private readonly NodeEntry[] _nodes;
    private readonly TopologyContent _older;
    private readonly IActorRef _actor;
    private readonly TaskCompletionSource<string> _refusal = new(), _waiting = new();

    public FullStopActorTests() : base(Settings)
    {
        string peers = TestActor.Path.Address.ToString();
        _nodes = [.. Enumerable.Range(1, 3).Select(i => new NodeEntry(Guid.NewGuid(), $"node-{i}", peers, "", "", ""))];
        _nodes[0] = _nodes[0] with { Remote = "akka://self" };
        _older = TopologyContent.Initial(Guid.NewGuid(), 1, 3, _nodes, level: 7);
        _files.CreateFolder("/data");
        var file = new BootstrapFile(_files, "/data");
        file.Save(BootstrapState.Empty with { Committed = _older });
        var time = new ManualTimeProvider();
        _actor = ChildActorOf(DiscoveryActor.Props(new NodeContext
        {
            Contact = new DiscoverySettings
            {
                Self = _nodes[0], DataFolder = "", ProcessId = 1, StartedAt = 1, Seeds = [], Expect = 3, Shards = 1, Replicas = 3,
                IdentityWait = TimeSpan.Zero,
            },
            Clocks = new NodeClocks(new HybridClock(time), 1),
            Time = time,
            Membership = new MembershipSettings(),
            BootstrapStore = file,
            Host = this,
            OpenShards = null!,
        }));
    }

    private int StoredLevel => new BootstrapFile(_files, "/data").Load().Committed!.RequiredLevel;

    [Fact]
    public async Task A_node_that_hears_nobody_opens_no_shard_and_exits_unchanged_when_an_older_node_answers()
    {
        Assert.Contains("needs a majority", await _waiting.Task.WaitAsync(RemainingOrDefault));
        _actor.Tell(new TopologyCommitted(_older with { Epoch = 2, RequiredLevel = 10 }), TestActor);

        _actor.Tell(Probe(1, OlderBuild), TestActor);
        Assert.Equal(7, (await ExpectMsgAsync<ContactInfo>()).RequiredLevel);
        Assert.Contains("node-2 runs an older release", await _refusal.Task.WaitAsync(RemainingOrDefault));
        Assert.Equal(7, StoredLevel);
    }

    [Fact]
    public async Task A_majority_stores_level_10_before_any_shard_opens_and_tells_no_older_node_of_it()
    {
        await _waiting.Task.WaitAsync(RemainingOrDefault);
        _actor.Tell(Probe(1, FeatureRange.OfThisBuild) with { IsAnswer = true }, TestActor);
        var known = (await ExpectMsgAsync<TopologyKnown>()).Content;
        Assert.Equal((7, 10, 10), (known.Level, known.RequiredLevel, StoredLevel));

        _actor.Tell(Probe(2, OlderBuild), TestActor);
        _actor.Tell(new TopologyRequest(), TestActor);
        _actor.Tell(new Identify(1), TestActor);
        Assert.Equal(7, (await ExpectMsgAsync<ContactInfo>()).RequiredLevel);
        await ExpectMsgAsync<ActorIdentity>();
        Assert.Contains("node-3 runs an older release", await _refusal.Task.WaitAsync(RemainingOrDefault));
    }

    [Fact]
    public async Task No_shard_opens_while_the_disk_takes_no_topology()
    {
        await _waiting.Task.WaitAsync(RemainingOrDefault);
        var refused = new TaskCompletionSource();
        _files.Fault = operation =>
        {
            refused.TrySetResult();
            return new StorageFailedException(StorageFailure.NoSpace, operation.Name, operation.Path);
        };
        _actor.Tell(Probe(1, FeatureRange.OfThisBuild) with { IsAnswer = true }, TestActor);
        await refused.Task.WaitAsync(RemainingOrDefault);
        _actor.Tell(new Identify(1), TestActor);
        await ExpectMsgAsync<ActorIdentity>();

        _files.Fault = null;
        await ExpectMsgAsync<TopologyKnown>();
        Assert.Equal(10, StoredLevel);
    }

    [Theory, InlineData(1, true, true), InlineData(1, false, false), InlineData(10, true, false)]
    public void Release_0_6_gets_a_link_only_once_level_10_is_committed(int lowest, bool isUpgrading, bool isRefused)
    {
        var settings = new PeerSettings
        {
            Lineage = _older.Lineage, Node = _nodes[0].Id, NodeName = "node-1", ProcessId = 1, IsUpgrading = () => isUpgrading,
        };
        Assert.Equal(isRefused, settings.RefusalOf("node-2", new FeatureRange(lowest, 10)) is not null);
    }

    void INodeHost.Refused(string line) => _refusal.SetResult(line);

    void INodeHost.Waiting(string text) => _waiting.TrySetResult(text);

    void INodeHost.Started(TopologyContent topology) => Log.Info("started");

    void INodeHost.RebuildNeeded(string reason) => Log.Info(reason);

    private ContactInfo Probe(int node, FeatureRange build) =>
        new(false, _nodes[node], 2, 1, false, _older.ClusterId, 3, [], "", [], _older.Epoch, Levels: build, RequiredLevel: 7);
}
