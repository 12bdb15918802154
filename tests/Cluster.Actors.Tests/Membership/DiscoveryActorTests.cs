using Akka.Actor;
using Akka.Event;
using Akka.TestKit.Xunit2;
using Cluster.Actors.Membership;
using Cluster.Actors.Tests.Support;
using Cluster.Actors.Topology;
using Cluster.Actors.Wire;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Status;
using Cluster.Storage;
using Cluster.Storage.Time;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Actors.Tests.Membership;

/// <summary>The discovery actor of the meta shard's leader. The test plays its peer, whose address is that of the local system.</summary>
public sealed class DiscoveryActorTests : TestKit, INodeHost
{
    private const string Settings = """
        akka.actor.provider = cluster
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.test.single-expect-default = 20s
        """;

    private readonly ManualTimeProvider _time = new();
    private readonly SimulatedFileLayer _files = new();
    private readonly BootstrapFile _file;
    private readonly NodeEntry _peer;
    private readonly TopologyContent _topology;
    private readonly IActorRef _actor;
    private readonly TaskCompletionSource<string> _refusal = new();

    public DiscoveryActorTests() : base(Settings)
    {
        var self = new NodeEntry(Guid.NewGuid(), "self", "akka://self", "", "", "");
        _peer = new NodeEntry(Guid.NewGuid(), "peer", TestActor.Path.Address.ToString(), "", "", "");
        _topology = TopologyContent.Initial(Guid.NewGuid(), 1, 3, [self, _peer]);
        _files.CreateFolder("/data");
        _file = new BootstrapFile(_files, "/data");
        _file.Save(BootstrapState.Empty with { Committed = _topology });
        var node = new NodeContext
        {
            Contact = new DiscoverySettings
            {
                Self = self, DataFolder = "", ProcessId = 1, StartedAt = 1, Seeds = [], Expect = 2, Shards = 1, Replicas = 3,
                IdentityWait = TimeSpan.Zero,
            },
            Clocks = new NodeClocks(new HybridClock(_time), 1),
            Time = _time,
            Membership = new MembershipSettings(),
            BootstrapStore = _file,
            Host = this,
            OpenShards = null!,
            Shards = new DirectoryOnly(),
        };
        node.Shards.Directory[ShardId.Meta].Leadership = new ShardLeadership(1, self.Id);
        _actor = Sys.ActorOf(DiscoveryActor.Props(node));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(true, typeof(Announce))]
    [InlineData(false, typeof(AnnounceRefused))]
    public async Task A_node_with_an_empty_disk_gets_the_name_of_one_just_heard_only_at_its_address(bool isSameAddress, Type outcome)
    {
        var topologyActor = TestActor;
        Sys.ActorOf(Props.Create(() => new Guardian(topologyActor)), "node");
        await ExpectMsgAsync<Guardian.Started>();
        var empty = _peer with { Id = Guid.NewGuid(), Remote = isSameAddress ? _peer.Remote : "akka://elsewhere" };

        HearPeer();
        _actor.Tell(new Announce(empty, _topology.ClusterId, Forwarded: false, FeatureRange.OfThisBuild), TestActor);
        Assert.IsType(outcome, await ExpectMsgAsync<object>());
    }

    [Fact]
    public async Task A_topology_that_meets_a_full_disk_is_stored_when_there_is_room()
    {
        await KnownAsync();
        var newer = _topology with { Epoch = _topology.Epoch + 1 };
        _files.Fault = operation => new StorageFailedException(StorageFailure.NoSpace, operation.Name, operation.Path);
        _actor.Tell(new TopologyChanged(newer), TestActor);
        await ExpectMsgAsync<TopologyStored>();
        Assert.Equal(_topology.Epoch, (await KnownAsync()).Epoch);

        _files.Fault = null;
        _time.Advance(TimeSpan.FromSeconds(1));
        await AwaitAssertAsync(async () => Assert.Same(newer, await KnownAsync()));
        Assert.Equal(newer.Epoch, _file.Load().Committed!.Epoch);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_node_that_was_given_up_stops_although_its_disk_is_full()
    {
        await KnownAsync();
        _files.Fault = operation => new StorageFailedException(StorageFailure.NoSpace, operation.Name, operation.Path);
        var recovered = new ContactInfo(true, _peer, 2, 1, true, _topology.ClusterId, 2, [], "", [], _topology.Epoch, 1, Guid.NewGuid());
        _actor.Tell(recovered, TestActor);
        Assert.Contains("unsafe recovery", await _refusal.Task.WaitAsync(RemainingOrDefault));
    }

    [Fact]
    public async Task A_node_remembers_that_it_was_given_up_although_its_state_cannot_be_written()
    {
        await KnownAsync();
        _files.SyncFolder("/");
        var newer = _topology.Lineage.Recovered(Guid.NewGuid());
        _files.Fault = step =>
            step.Path.Contains(BootstrapFile.FileName) ? new StorageFailedException(StorageFailure.NoSpace, step.Name, step.Path) : null;
        _file.Save(BootstrapState.Empty with { Committed = _topology, SupersededBy = newer });
        var restarted = new BootstrapFile(_files.AfterPowerLoss(new Random(1)), "/data");
        Assert.Equal(newer, restarted.Load().SupersededBy);

        restarted.Save(BootstrapState.Empty with { Committed = _topology with { RecoveryGeneration = 1, Recovery = newer.Recovery } });
        Assert.Null(restarted.Load().SupersededBy);
    }

    [Fact]
    public async Task A_restarted_actor_does_not_load_a_state_whose_rename_was_not_synced()
    {
        await KnownAsync();
        _files.Fault = step => step.Path == "/data" ? new StorageFailedException(StorageFailure.Io, step.Name, step.Path) : null;
        Assert.Throws<StorageFailedException>(() => _file.Save(BootstrapState.Empty));
        Assert.Null(new BootstrapFile(_files, "/data").Load().Committed);
        Assert.Equal(_topology.ClusterId, _file.Load().Committed?.ClusterId);
    }

    [Fact]
    public async Task A_failed_proof_is_blamed_on_the_secret_only_when_no_other_message_of_that_peer_passes()
    {
        var errors = CreateTestProbe();
        Sys.EventStream.Subscribe(errors.Ref, typeof(Error));
        HearPeer();
        _actor.Tell(new SecretRefused(SecretProblem.TheyDiffer), TestActor);
        await KnownAsync();

        // Another problem, so that the first line shows which message caused it.
        _time.Advance(TimeSpan.FromSeconds(2));
        _actor.Tell(new SecretRefused(SecretProblem.SenderHasNone), TestActor);
        Assert.Contains("it requires a shared secret", $"{(await errors.ExpectMsgAsync<Error>()).Message}");
    }

    void INodeHost.Refused(string line) => _refusal.SetResult(line);

    void INodeHost.Waiting(string text) => Log.Info(text);

    void INodeHost.Started(TopologyContent topology) => Log.Info("started");

    void INodeHost.RebuildNeeded(string reason) => Log.Info(reason);

    private void HearPeer() =>
        _actor.Tell(new ContactInfo(true, _peer, 2, 1, true, _topology.ClusterId, 2, [], "", [], _topology.Epoch), TestActor);

    /// <summary>The actor has also handled all earlier messages by then.</summary>
    private async Task<TopologyContent> KnownAsync() =>
        (await _actor.Ask<TopologyCommitted>(new TopologyRequest(), RemainingOrDefault)).Content;

    /// <summary>Passes on what is sent to the path of the topology actor.</summary>
    private sealed class Guardian : UntypedActor
    {
        public Guardian(IActorRef target)
        {
            Context.ActorOf(Akka.TestKit.TestActors.ForwardActor.Props(target), TopologyActor.Name);
            target.Tell(new Started());
        }

        protected override void OnReceive(object message) => Unhandled(message);

        public sealed record Started;
    }
}
