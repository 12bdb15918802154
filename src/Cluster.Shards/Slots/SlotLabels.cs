using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

/// <summary>The names of slot kinds and states in commands, JSON and metrics.</summary>
internal static class SlotLabels
{
    public static string Of(ReplicationSlotKind kind) => kind switch
    {
        ReplicationSlotKind.Replica => "replica",
        ReplicationSlotKind.Archiver => "archiver",
        ReplicationSlotKind.Elements => "elements",
        ReplicationSlotKind.Edits => "edits",
        ReplicationSlotKind.Source => "source",
        ReplicationSlotKind.Prefix => KeyPrefix.Kind,
        _ => "consumer",
    };

    public static string Of(SlotState state) => state switch
    {
        SlotState.Reserved => "reserved",
        SlotState.AtRisk => "at-risk",
        _ => "lost",
    };

    public static string Of(SlotInvalidation invalidation) => invalidation switch
    {
        SlotInvalidation.None => "",
        SlotInvalidation.WalRemoved => "wal-removed",
        SlotInvalidation.HorizonRecords => "horizon-records",
        SlotInvalidation.HorizonBytes => "horizon-bytes",
        _ => "idle-timeout",
    };
}
