using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

internal enum SlotState : byte
{
    /// <summary>The slot's records are retained.</summary>
    Reserved = 0,

    /// <summary>The slot is near a limit, past which it is invalidated.</summary>
    AtRisk = 1,

    /// <summary>The slot is invalidated and retains nothing.</summary>
    Lost = 2,
}

/// <summary>A slot's status as one replica sees it.</summary>
/// <param name="Slot">The slot with its latest known progress, logged or not.</param>
/// <param name="RetainedBytes">The size of the log files from its restart LSN.</param>
/// <param name="RecordsBeforeLoss">Records left until the limit; -1 without a limit.</param>
/// <param name="BytesBeforeLoss">Bytes left until the limit; -1 without a limit.</param>
/// <param name="IdleBeforeLoss">µs left until the limit; -1 without a limit or while the slot retains nothing.</param>
internal sealed record SlotStatus(
    ReplicationSlot Slot, SlotState State, long RetainedBytes, long RecordsBeforeLoss, long BytesBeforeLoss, long IdleBeforeLoss)
{
    /// <summary>Disables a per-slot limit, where 0 would mean the configured default.</summary>
    public const long NoLimit = long.MaxValue / 4;

    /// <summary>The limit that the slot has exceeded, if any.</summary>
    public SlotInvalidation Passed { get; private init; }

    /// <summary>Its holder has reported a position to this leader. Otherwise the position is the recorded one, and may be old.</summary>
    internal bool IsHeard { get; init; }

    public static SlotStatus Of(ReplicationSlot slot, ISlotLog log, SlotPolicy policy, long time)
    {
        if (!slot.IsValid)
            return new SlotStatus(slot, SlotState.Lost, 0, -1, -1, -1);
        var limits = policy.LimitsOf(slot);
        bool holds = slot.Restart <= log.Last;
        long records = Math.Max(0, log.Last - slot.Restart + 1);
        long bytes = holds ? log.BytesFrom(slot.Restart) : 0;
        long idle = holds ? Math.Max(0, time - slot.LastSeen) : 0;
        var passed = slot.Restart < log.First && holds ? SlotInvalidation.WalRemoved
            : limits.Records > 0 && records > limits.Records ? SlotInvalidation.HorizonRecords
            : limits.Bytes > 0 && bytes > limits.Bytes ? SlotInvalidation.HorizonBytes
            : limits.IdleMicros > 0 && idle > limits.IdleMicros ? SlotInvalidation.IdleTimeout
            : SlotInvalidation.None;
        bool atRisk = passed != SlotInvalidation.None || IsNear(records, limits.Records, policy) || IsNear(bytes, limits.Bytes, policy)
            || IsNear(idle, limits.IdleMicros, policy);
        return new SlotStatus(
            slot, atRisk ? SlotState.AtRisk : SlotState.Reserved, bytes, Left(records, limits.Records), Left(bytes, limits.Bytes),
            holds ? Left(idle, limits.IdleMicros) : -1)
        {
            Passed = passed,
        };
    }

    private static bool IsNear(long used, long limit, SlotPolicy policy) => limit > 0 && used >= limit / 100.0 * policy.AtRiskPercent;

    private static long Left(long used, long limit) => limit is > 0 and < NoLimit ? Math.Max(0, limit - used) : -1;
}
