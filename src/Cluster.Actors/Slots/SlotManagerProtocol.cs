using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Slots;

// The slot manager's messages and persisted payloads.

/// <summary>Persisted by <see cref="SlotSerializer"/>. Never a command: remoting decodes these without a proof of the secret.</summary>
public interface ISlotPayload;

/// <summary>Values are persisted: append only.</summary>
public enum SlotEventKind
{
    Created = 1,
    AtRisk = 2,

    /// <summary>No longer near a limit; or, after a loss, a fresh valid one has taken its place.</summary>
    Reserved = 3,
    Lost = 4,
    Dropped = 5,
}

/// <summary>A slot event, as the shard's leader saw it. The automatic creation and removal of replica slots is not recorded.</summary>
/// <param name="At">µs since 1970.</param>
/// <param name="Restart">The first LSN that the slot needed.</param>
/// <param name="Bytes">The size of the log files that it retained.</param>
/// <param name="Cause">Why it was lost, if it was.</param>
public sealed record SlotEvent(long At, int Shard, string Slot, SlotEventKind Kind, long Restart, long Bytes, string Cause) : ISlotPayload;

/// <summary>
/// Sets the default limits of archiver and consumer slots, overriding cluster.slots; 0 means no limit. The reply is
/// <see cref="SlotSettings"/>, once they are durable.
/// </summary>
public sealed record SetSlotLimits(long MaxRecords, long MaxBytes, long MaxIdleMicros);

/// <summary>The event of a <see cref="SetSlotLimits"/>.</summary>
public sealed record SlotLimitsChanged(SetSlotLimits Limits) : ISlotPayload;

/// <summary>Answered with <see cref="SlotSettings"/>.</summary>
public sealed class GetSlotSettings
{
    public static readonly GetSlotSettings Instance = new();
}

/// <summary>The reply to a request while the manager's journal fails. Nothing was changed.</summary>
public sealed class SlotManagerUnavailable
{
    public static readonly SlotManagerUnavailable Instance = new();
}

/// <summary>Events to add to the history: from a manager to its journal, and to the managers of other nodes.</summary>
internal sealed record RecordSlotEvents(ImmutableArray<SlotEvent> Events) : IControlMessage;

/// <summary>What a node reports of its slot manager, once that has read its journal.</summary>
/// <param name="History">A digest of its events.</param>
/// <param name="Own">The limits in its journal, or else in its configuration.</param>
public sealed record SlotSummary(long History, SlotDefaults Own);

/// <summary>From the topology actor, for each report of another node.</summary>
internal sealed record PeerSlots(Guid Node, SlotSummary Summary, ICanTell Manager) : IDeadLetterSuppression;

/// <summary>Another node's limits, for the journal. It stores them only if it has none.</summary>
internal sealed record SlotLimitsOffered(SetSlotLimits Limits);

/// <summary>From the journal: after its recovery, and for each request that was forwarded to it.</summary>
/// <param name="Asker">Null after the recovery.</param>
internal sealed record SlotJournalRead(SlotManagerState State, IActorRef? Asker) : IDeadLetterSuppression;

/// <param name="Limits">As configured, or as last set.</param>
/// <param name="History">Newest last.</param>
public sealed record SlotSettings(SetSlotLimits Limits, ImmutableArray<SlotEvent> History);

/// <summary>The manager's snapshot.</summary>
/// <param name="IsSet">An operator set the limits, so they override the configuration.</param>
public sealed record SlotManagerState(bool IsSet, SetSlotLimits Limits, ImmutableArray<SlotEvent> History) : ISlotPayload;
