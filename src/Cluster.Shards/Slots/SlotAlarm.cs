using System.Globalization;
using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

/// <summary>The log line for a slot that is near or past a limit, with advice.</summary>
internal static class SlotAlarm
{
    internal const string Template =
        "replication slot {Slot} of shard {SlotShard} is {State}: it needs the log from LSN {Lsn} on, {Megabytes:F1} MB{Limit}. {Advice}";

    public static string Describe(SlotStatus standing, int shard) => IShardLogger.TextOf(Template, FieldsOf(standing, shard));

    internal static object[] FieldsOf(SlotStatus standing, int shard)
    {
        var (slot, isLost) = (standing.Slot, standing.State == SlotState.Lost);
        var passed = slot.IsValid ? standing.Passed : slot.Invalidation;
        var (state, limit) = isLost ? ("invalidated", $"; {Reason(passed)}") : ("at risk", Left(standing));
        return [slot.Name, shard, state, slot.Restart.Value, standing.RetainedBytes / 1e6, limit, Advice(slot, isLost, shard)];
    }

    public static string Reason(SlotInvalidation invalidation) => invalidation switch
    {
        SlotInvalidation.WalRemoved => "the log no longer has the records it needs",
        SlotInvalidation.HorizonRecords => "it exceeded its record limit",
        SlotInvalidation.HorizonBytes => "it exceeded its byte limit",
        SlotInvalidation.IdleTimeout => "it exceeded its idle timeout",
        _ => "it is valid",
    };

    private static string Left(SlotStatus standing)
    {
        string left = "";
        if (standing.BytesBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture, $", {standing.BytesBeforeLoss / 1e6:F1} MB");
        if (standing.RecordsBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture, $", {standing.RecordsBeforeLoss} records");
        if (standing.IdleBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture,
            $", {standing.IdleBeforeLoss / 1e6:F0} s of idle time");
        return left + " before it is invalidated";
    }

    private static string Advice(ReplicationSlot slot, bool isLost, int shard) => (slot.Kind, isLost) switch
    {
        (ReplicationSlotKind.Replica, false) => $"Start node {slot.Node}, restore its network, or raise cluster.wal-keep-bytes; "
            + "otherwise it will need a full resync. See `cluster slot list`",
        (ReplicationSlotKind.Replica, true) => $"Node {slot.Node} will resync automatically when it returns. See `cluster slot list`",
        (_, false) => $"Resume its consumer, or drop it: `cluster slot drop {slot.Name} --shard {shard}`",
        (_, true) => "Its consumer must start again from a snapshot or backup: "
            + $"`cluster slot drop {slot.Name} --shard {shard}`, then `cluster slot create {slot.Name} --shard {shard}`",
    };
}
