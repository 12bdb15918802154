using Cluster.Actors.Archive;
using Cluster.Actors.Peers;
using Cluster.Actors.Slots;
using Cluster.Actors.Wire;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Actors.Tests.Wire;

/// <summary>One of each control message.</summary>
internal static class ControlSamples
{
    public static readonly NodeEntry Node =
        new(Guid.NewGuid(), "node-ä", "akka.tcp://cluster@127.0.0.1:4053", "127.0.0.1:7379", "127.0.0.1:8379", "north");

    public static readonly TopologyContent Content =
        TopologyContent.Initial(Guid.NewGuid(), 4, 3, [Node, Node with { Id = Guid.NewGuid(), Name = "b" }]);

    public static readonly Proposal Proposal = new(Guid.NewGuid(), Node.Id, Content);

    public static readonly IControlMessage[] All =
    [
        new Hello(1, Guid.NewGuid(), 2, Guid.NewGuid(), "x", 3, Guid.NewGuid(), 4, Levels: new FeatureRange(1, 2), RequiredLevel: 2),
        new HelloAccepted(Guid.NewGuid(), 1, 2, Levels: new FeatureRange(1, 2)),
        new HelloRefused(HelloRefusal.Cluster, "no", 3),
        new NodesMoved(["akka.tcp://c@h:1", "akka.tcp://c@h:2"]),
        new ContactInfo(
            true, Node, 1, 2, true, Guid.NewGuid(), 3, [Guid.NewGuid()], "akka.tcp://c@h:1", [Guid.NewGuid(), Guid.NewGuid()], 9),
        new Propose(Proposal, [Guid.NewGuid()]),
        new ProposalConfirmed(Guid.NewGuid(), Guid.NewGuid()),
        new ProposalConflict(Guid.NewGuid(), Guid.NewGuid(), Proposal),
        new AbandonProposal(Guid.NewGuid()),
        new ProposalRefused(Guid.NewGuid(), Guid.NewGuid()),
        new TopologyCommitted(Content),
        new TopologyRequest(),
        new Announce(Node, Guid.NewGuid(), true),
        new AnnounceRefused("because"),
        new GrantRequest(Guid.NewGuid(), 5),
        new GrantAnswer(Guid.NewGuid(), true, "there"),
        new NodeReport(Node.Id, 1, 2, 3, 4, [new LedShard(5, 6, true, [Node.Id], [Guid.NewGuid()])], Penalty: 2, Unheard: [Node.Id],
            Memory: new MemoryReport(7, -8, 9, 10, [1, 2, 3, 4, 5], 6, [65_538]),
            Slots: new SlotSummary(11, new SlotDefaults(new(1, 2, 3), SlotLimitsOrigin.Journal)))
        {
            Settled = [-1, 12], Combined = [new CombinedCommand("mset", 1, 2, 3, 4, HasOneSlot: true, 5)], WatchedSeconds = 6,
        },
        new NodeReportRequest(),
        new AdminRequest(1, AdminOperation.Drain, Node.Id, 2, new SetSlotLimits(3, 4, 5), new SharedConfig("{}"),
            new MoveWish(MoveGoal.Split, 6, IsForced: true, 7), "a reason"),
        new RecordSlotEvents([new SlotEvent(1, 2, "feed", SlotEventKind.Lost, 3, 4, "idle-timeout")]),
        new ArchiveTimeWanted(1),
        new AdminReply(1, "ERR no"),
        new HelloChallenge(1, 2, Guid.NewGuid()),
        new HelloProof(1, "00FF"),
        new SecretRefused(SecretProblem.SenderHasNone),
    ];
}
