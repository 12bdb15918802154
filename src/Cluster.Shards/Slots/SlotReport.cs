namespace Cluster.Shards.Slots;

/// <summary>The local replica's view of a shard's slots, published every second unless the shard is parked.</summary>
/// <param name="Leads">The report is the leader's and includes unlogged progress.</param>
internal sealed record SlotReport(bool Leads, IReadOnlyList<SlotStatus> Slots)
{
    public static readonly SlotReport None = new(Leads: false, []);

    /// <summary>Of the leadership.</summary>
    internal Term Term { get; init; }

    /// <summary>The node's policy when the slots were measured.</summary>
    internal SlotPolicy? Policy { get; init; }
}
