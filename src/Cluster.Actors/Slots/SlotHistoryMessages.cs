using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Wire;
using Cluster.Shards.Slots;

namespace Cluster.Actors.Slots;

/// <summary>Events to add to the history: from a manager to its journal, and to the managers of other nodes.</summary>
internal sealed record RecordSlotEvents(ImmutableArray<SlotEvent> Events) : IControlMessage;

/// <summary>From the topology actor, for each report of another node.</summary>
internal sealed record PeerSlots(Guid Node, SlotSummary Summary, ICanTell Manager) : IDeadLetterSuppression;

/// <summary>From the journal: after its recovery, and for each request that was forwarded to it.</summary>
/// <param name="Asker">Null after the recovery.</param>
internal sealed record SlotJournalRead(SlotManagerState State, IActorRef? Asker) : IDeadLetterSuppression;
