using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Tests.Wire;
using Cluster.Actors.Topology;
using Cluster.Persistence.Tests.Support;
using Cluster.Shards.Slots;
using Cluster.Storage;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Actors.Tests.Slots;

public sealed class SlotManagerTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly PluginFolder _folder = new();
    private readonly ShardDirectory _directory = new(2);

    public void Dispose() => _folder.Dispose();

    [Fact, Trait("Tier", "2")]
    public void Limits_and_history_survive_a_restart_which_warns_of_the_override()
    {
        var events = ImmutableArray<SlotEvent>.Empty;
        InSystem((kit, policies) =>
        {
            var manager = Manager(kit, policies);
            Assert.Equal(16L << 30, Ask(kit, manager, GetSlotSettings.Instance).Limits.MaxBytes);
            Assert.Equal(5000, Ask(kit, manager, new SetSlotLimits(7, 5000, 60_000_000)).Limits.MaxBytes);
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
            Assert.Empty(Ask(kit, manager, GetSlotSettings.Instance).History);
            Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
            Ask(kit, manager, new SetSlotLimits(7, 5000, 60_000_000));
            Assert.NotEmpty(Directory.GetFileSystemEntries(_folder.Path));
        });
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Platform", "Linux")]
    public void A_journal_behind_a_broken_link_is_reported_and_read_once_it_is_back()
    {
        InSystem((kit, policies) => Ask(kit, Manager(kit, policies), new SetSlotLimits(7, 5000, 60_000_000)));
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
    public void Below_level_7_a_node_takes_over_the_limits_and_the_whole_history_of_another()
    {
        var theirs = new SlotSummary(History: 1, new SlotDefaults(new SetSlotLimits(7, 5000, 0), SlotLimitsOrigin.Journal));
        SlotEvent[] events = [.. Enumerable.Range(1, 120).Select(at => new SlotEvent(at, 0, "feed", SlotEventKind.AtRisk, 1, 2, ""))];
        InSystem((kit, policies) =>
        {
            var (manager, peer) = (Manager(kit, policies, ControlSamples.Content with { Level = 6 }), kit.CreateTestProbe());
            manager.Tell(new RecordSlotEvents([.. events]));
            for (int report = 0; report < 3; report++) manager.Tell(new PeerSlots(Guid.Empty, theirs, peer.Ref));
            var sent = new SlotHistory();
            while (sent.Events.Length < events.Length) sent.Add(peer.ExpectMsg<RecordSlotEvents>(Patience).Events);
            Ask(kit, manager, GetSlotSettings.Instance);
            Assert.Equal(theirs with { History = sent.Digest }, policies.Summary);
        });
        InSystem((kit, policies) =>
        {
            var settings = Ask(kit, Manager(kit, policies), GetSlotSettings.Instance);
            Assert.Equal(theirs.Own.Limits, settings.Limits);
            Assert.Equal(events, settings.History.ToArray());
        });
    }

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

    private IActorRef Manager(TestKit kit, SlotPolicies policies, TopologyContent? topology = null) =>
        kit.Sys.ActorOf(SlotManager.Props(new SlotServices(_directory, policies, _ => null) { Topology = () => topology }));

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
              serialization-bindings { "Cluster.Actors.Slots.ISlotPayload, Cluster.Actors" = cluster-slots }
            }

            """;
        using var kit = new TestKit(ConfigurationFactory.ParseString(bindings + _folder.Settings));
        test(kit, new SlotPolicies());
        Assert.True(kit.Sys.Terminate().Wait(TimeSpan.FromSeconds(60)), "the system does not end");
    }
}
