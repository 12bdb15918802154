using System.Collections.Immutable;

namespace Cluster.Actors.Slots;

// What the slot manager of a node is told and answers, local only; and what it persists.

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

/// <summary>What became of a slot while this node led its shard. Creations and drops of replicas' slots are not told: the shard does that by itself.</summary>
/// <param name="At">µs since 1970.</param>
/// <param name="Restart">The first LSN that it needed.</param>
/// <param name="Bytes">Of log files that it held.</param>
/// <param name="Cause">Of a loss.</param>
public sealed record SlotEvent(long At, int Shard, string Slot, SlotEventKind Kind, long Restart, long Bytes, string Cause) : ISlotPayload;

/// <summary>Limits of slots that have none of their own and are no replica's; they take the place of cluster.slots on this node. 0: none. Answered with <see cref="SlotSettings"/> once they are durable.</summary>
public sealed record SetSlotLimits(long MaxRecords, long MaxBytes, long MaxIdleMicros);

/// <summary>The event of a <see cref="SetSlotLimits"/>.</summary>
public sealed record SlotLimitsChanged(SetSlotLimits Limits) : ISlotPayload;

/// <summary>Answered with <see cref="SlotSettings"/>.</summary>
public sealed class GetSlotSettings
{
    public static readonly GetSlotSettings Instance = new();
}

/// <param name="Limits">As configured, or as last set.</param>
/// <param name="History">Newest last.</param>
public sealed record SlotSettings(SetSlotLimits Limits, ImmutableArray<SlotEvent> History);

/// <summary>The manager's snapshot.</summary>
/// <param name="IsSet">The limits were set, and hold whatever is configured.</param>
public sealed record SlotManagerState(bool IsSet, SetSlotLimits Limits, ImmutableArray<SlotEvent> History) : ISlotPayload;
