using System.Collections.Immutable;
using Cluster.Shards.Slots;

namespace Cluster.Actors.Slots;

/// <summary>The limits that a node has stored in its journal below feature level 7.</summary>
internal sealed record SlotLimitsChanged(SetSlotLimits Limits) : ISlotPayload;

/// <summary>Answered with <see cref="SlotSettings"/>.</summary>
internal sealed class GetSlotSettings
{
    public static readonly GetSlotSettings Instance = new();
}

/// <summary>The reply while the manager's journal fails, which may hold the limits.</summary>
internal sealed class SlotManagerUnavailable
{
    public static readonly SlotManagerUnavailable Instance = new();
}

/// <param name="Limits">As configured, or as last set.</param>
/// <param name="History">Newest last.</param>
internal sealed record SlotSettings(SetSlotLimits Limits, ImmutableArray<SlotEvent> History);

/// <summary>The manager's snapshot.</summary>
/// <param name="IsSet">An operator set the limits, so they override the configuration.</param>
internal sealed record SlotManagerState(bool IsSet, SetSlotLimits Limits, ImmutableArray<SlotEvent> History) : ISlotPayload;
