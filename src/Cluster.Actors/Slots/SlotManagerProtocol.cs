using System.Collections.Immutable;

namespace Cluster.Actors.Slots;

/// <summary>The limits that a node has stored in its journal below feature level 7.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SlotLimitsChanged(SetSlotLimits Limits) : ISlotPayload;

/// <summary>Answered with <see cref="SlotSettings"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class GetSlotSettings
{
    public static readonly GetSlotSettings Instance = new();
}

/// <summary>The reply while the manager's journal fails, which may hold the limits.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlotManagerUnavailable
{
    public static readonly SlotManagerUnavailable Instance = new();
}

/// <param name="Limits">As configured, or as last set.</param>
/// <param name="History">Newest last.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SlotSettings(SetSlotLimits Limits, ImmutableArray<SlotEvent> History);

/// <summary>The manager's snapshot.</summary>
/// <param name="IsSet">An operator set the limits, so they override the configuration.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SlotManagerState(bool IsSet, SetSlotLimits Limits, ImmutableArray<SlotEvent> History) : ISlotPayload;
