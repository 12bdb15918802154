using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

/// <summary>The immutable retention and idle limits of replication slots. A limit of 0 means none.</summary>
internal sealed record SlotPolicy
{
    public static readonly SlotPolicy Default = new();

    /// <summary>The limits of replica slots (`cluster.wal-keep-bytes`). A replica that exceeds them needs a resync.</summary>
    public ReplicationSlotLimits Replicas { get; init; } = new(0, 1L << 30, 0);

    /// <summary>The default limits of all other slots.</summary>
    public ReplicationSlotLimits Others { get; init; } = new(0, 16L << 30, 0);

    /// <summary>The percentage of a limit at which a slot is at risk and raises an alarm.</summary>
    public int AtRiskPercent { get; init; } = 75;

    /// <summary>Advances that free no segment are recorded this often, µs.</summary>
    public long RecordMicros { get; init; } = 10_000_000;

    /// <summary>How long a new leader waits for a holder before it applies the limits to the recorded position.</summary>
    public long GraceMicros { get; init; } = 5_000_000;

    public ReplicationSlotLimits LimitsOf(ReplicationSlot slot)
    {
        var general = slot.Kind == ReplicationSlotKind.Replica ? Replicas : Others;
        var own = slot.Limits;
        return new ReplicationSlotLimits(
            own.Records > 0 ? own.Records : general.Records, own.Bytes > 0 ? own.Bytes : general.Bytes,
            own.IdleMicros > 0 ? own.IdleMicros : general.IdleMicros);
    }
}
