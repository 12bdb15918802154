using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.TestKit.Xunit2;
using Cluster.Actors.Slots;
using Cluster.Persistence.Tests.Support;
using Cluster.Shards.Batches;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Storage.Records;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Slots;

public sealed class SlotManagerTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private static readonly SetSlotLimits OlderLimits = new(7, 5000, 60_000_000);

    private readonly PluginFolder _folder = new();
    private readonly ShardDirectory _directory = new(2);

    public void Dispose() => _folder.Dispose();

    [Fact, Trait("Tier", "2")]
    public void Limits_and_history_survive_a_restart_which_warns_of_the_override()
    {
        var events = ImmutableArray<SlotEvent>.Empty;
        StoreOlderLimits();
        InSystem((kit, policies) =>
        {
            var manager = Manager(kit, policies);
            Assert.Equal(5000, Ask(kit, manager, GetSlotSettings.Instance).Limits.MaxBytes);
            Assert.Equal(new ReplicationSlotLimits(7, 5000, 60_000_000), policies.Current.Others);

            // The first sweep only sets a baseline, so keep changing the state until an event is recorded.
            var state = SlotState.Reserved;
            kit.AwaitCondition(
                () =>
                {
                    Show(state = state == SlotState.Reserved ? SlotState.AtRisk : SlotState.Reserved);
                    return Ask(kit, manager, GetSlotSettings.Instance).History.Length > 0;
                },
                Patience);
            Show(SlotState.Lost);
            kit.AwaitCondition(() => Ask(kit, manager, GetSlotSettings.Instance).History[^1].Kind == SlotEventKind.Lost, Patience);
            events = Ask(kit, manager, GetSlotSettings.Instance).History;
        });
        InSystem((kit, policies) =>
        {
            var warnings = kit.CreateTestProbe();
            kit.Sys.EventStream.Subscribe(warnings.Ref, typeof(Akka.Event.Warning));
            var settings = Ask(kit, Manager(kit, policies), GetSlotSettings.Instance);
            warnings.FishForMessage<Akka.Event.Warning>(warning => $"{warning.Message}".Contains("cluster.slots is overridden"), Patience);
            Assert.Equal(new SetSlotLimits(7, 5000, 60_000_000), settings.Limits);
            Assert.Equal(new ReplicationSlotLimits(7, 5000, 60_000_000), policies.Current.Others);
            Assert.Equal(events.ToArray(), settings.History.ToArray());
            Assert.Equal(("archive", 1, 40), (events[^1].Slot, events[^1].Shard, events[^1].Restart));
        });
    }

    [Fact]
    public void The_journal_is_created_by_the_first_change_and_not_by_a_read()
    {
        InSystem((kit, policies) =>
        {
            var manager = Manager(kit, policies);
            Assert.Equal(16L << 30, Ask(kit, manager, GetSlotSettings.Instance).Limits.MaxBytes);
            Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
            manager.Tell(new RecordSlotEvents([.. Events(1)]));
            Assert.Single(Ask(kit, manager, GetSlotSettings.Instance).History);
            Assert.NotEmpty(Directory.GetFileSystemEntries(_folder.Path));
        });
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public void A_journal_behind_a_broken_link_is_reported_and_read_once_it_is_back()
    {
        StoreOlderLimits();
        string volume = _folder.Path + "-volume";
        Directory.Move(_folder.Path, volume + "-away");
        File.CreateSymbolicLink(_folder.Path, volume);
        InSystem((kit, policies) =>
        {
            var warnings = kit.CreateTestProbe();
            kit.Sys.EventStream.Subscribe(warnings.Ref, typeof(Akka.Event.Warning));
            var manager = Manager(kit, policies);
            warnings.FishForMessage<Akka.Event.Warning>(warning => $"{warning.Message}".Contains("cannot be read or written"), Patience);
            manager.Tell(GetSlotSettings.Instance, kit.TestActor);
            kit.ExpectMsg<SlotManagerUnavailable>(Patience);
            Assert.Equal(default, policies.Current.Others);

            File.Delete(_folder.Path);
            Directory.Move(volume + "-away", _folder.Path);
            kit.AwaitCondition(() => policies.Current.Others.Bytes == 5000, Patience);
        });
    }

    [Fact]
    public void A_node_sends_its_whole_history_to_one_whose_history_differs() => InSystem((kit, policies) =>
    {
        var theirs = new SlotSummary(History: 1, new SlotDefaults(new SetSlotLimits(7, 5000, 0), SlotLimitsOrigin.Configuration));
        var (manager, peer) = (Manager(kit, policies), kit.CreateTestProbe());
        manager.Tell(new RecordSlotEvents([.. Events(120)]));
        for (int report = 0; report < 3; report++) manager.Tell(new PeerSlots(Guid.Empty, theirs, peer.Ref));
        var sent = new SlotHistory();
        while (sent.Events.Length < 120) sent.Add(peer.ExpectMsg<RecordSlotEvents>(Patience).Events);
        Assert.Equal(sent.Digest, policies.Summary!.History);
    });

    [Fact, Trait("Tier", "2")]
    public void Limits_from_below_level_7_and_the_history_survive_a_snapshot()
    {
        StoreOlderLimits();
        InSystem((kit, policies) =>
        {
            var manager = Manager(kit, policies);
            manager.Tell(new RecordSlotEvents([.. Events(210)]));
            Ask(kit, manager, GetSlotSettings.Instance);
            kit.AwaitCondition(HasSnapshot, Patience);
        });
        InSystem((kit, policies) =>
        {
            var settings = Ask(kit, Manager(kit, policies), GetSlotSettings.Instance);
            Assert.Equal(OlderLimits, settings.Limits);
            Assert.Equal(Events(210), settings.History.ToArray());
        });

        bool HasSnapshot() =>
            new DirectoryInfo(_folder.Snapshots).EnumerateFiles("*", SearchOption.AllDirectories).Any(file => file.Length > 1000);
    }

    private static IEnumerable<SlotEvent> Events(int count) =>
        Enumerable.Range(1, count).Select(at => new SlotEvent(at, 0, "feed", SlotEventKind.AtRisk, 1, 2, ""));

    private void StoreOlderLimits() => InSystem((kit, _) =>
    {
        kit.Sys.ActorOf(Props.Create<OlderJournal>()).Tell(new SlotLimitsChanged(OlderLimits), kit.TestActor);
        kit.ExpectMsg<SlotLimitsChanged>(Patience);
    });

    /// <summary>Publishes a slot state for shard 1, which this node leads.</summary>
    private void Show(SlotState state)
    {
        var slot = new ReplicationSlot
        {
            Name = "archive", Kind = ReplicationSlotKind.Archiver, Created = new Lsn(40), Restart = new Lsn(40), Confirmed = default,
                LastSeen = 1,
            Invalidation = state == SlotState.Lost ? SlotInvalidation.HorizonBytes : SlotInvalidation.None,
        };
        _directory[1].State = ShardState.Leading;
        _directory[1].Slots = new SlotReport(Leads: true, [new SlotStatus(slot, state, 100, -1, 10, -1)]);
    }

    private IActorRef Manager(TestKit kit, SlotPolicies policies) =>
        kit.Sys.ActorOf(SlotManager.Props(new SlotServices(_directory, policies, _ => null) { Topology = () => null }));

    private static SlotSettings Ask(TestKit kit, IActorRef manager, object request)
    {
        manager.Tell(request, kit.TestActor);
        return kit.ExpectMsg<SlotSettings>(Patience);
    }

    private void InSystem(Action<TestKit, SlotPolicies> test)
    {
        const string bindings = """
            akka.actor {
              serializers.cluster-slots = "Cluster.Actors.Slots.SlotSerializer, Cluster.Actors"
              serialization-bindings { "Cluster.Shards.Slots.ISlotPayload, Cluster.Shards" = cluster-slots }
            }

            """;
        using var kit = new TestKit(ConfigurationFactory.ParseString(bindings + _folder.Settings));
        test(kit, new SlotPolicies());
        Assert.True(kit.Sys.Terminate().Wait(TimeSpan.FromSeconds(60)), "the system does not end");
    }

    /// <summary>Stores limits as a node did below feature level 7.</summary>
    private sealed class OlderJournal : ReceivePersistentActor
    {
        public OlderJournal() => Command<SlotLimitsChanged>(changed => Persist(changed, stored => Sender.Tell(stored)));

        public override string PersistenceId => "slot-manager";
    }
}
