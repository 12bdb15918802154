using System.Globalization;
using Cluster.Storage.Slots;

namespace Cluster.Actors.Slots;

/// <summary>The log line for a slot that is near or past a limit, with advice.</summary>
public static class SlotAlarm
{
    public static string Describe(SlotStanding standing, int shard)
    {
        var slot = standing.Slot;
        bool isLost = standing.State == SlotState.Lost;
        string held = string.Create(CultureInfo.InvariantCulture, $"replication slot {slot.Name} of shard {shard} {(isLost ? "is given up" : "is at risk")}: it needs the log from LSN {slot.Restart.Value} on, {standing.RetainedBytes / 1e6:F1} MB");
        string limit = isLost ? $"; {Reason(standing.Passed)}" : Left(standing);
        return held + limit + ". " + Advice(slot, isLost, shard);
    }

    public static string Reason(SlotInvalidation invalidation) => invalidation switch
    {
        SlotInvalidation.WalRemoved => "the log does not reach back to what it needs",
        SlotInvalidation.HorizonRecords => "it held more records than its limit",
        SlotInvalidation.HorizonBytes => "it held more bytes than its limit",
        SlotInvalidation.IdleTimeout => "nobody had used it for its idle time-out",
        _ => "it is valid",
    };

    private static string Left(SlotStanding standing)
    {
        string left = "";
        if (standing.BytesBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture, $", {standing.BytesBeforeLoss / 1e6:F1} MB");
        if (standing.RecordsBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture, $", {standing.RecordsBeforeLoss} records");
        if (standing.IdleBeforeLoss >= 0) left += string.Create(CultureInfo.InvariantCulture, $", {standing.IdleBeforeLoss / 1e6:F0} s without use");
        return left + " before it is given up";
    }

    private static string Advice(ReplicationSlot slot, bool isLost, int shard) => (slot.Kind, isLost) switch
    {
        (ReplicationSlotKind.Replica, false) => $"Start node {slot.Node} or let it reach the others, or raise cluster.wal-keep-bytes; else it will need a new copy. See `cluster slot list`",
        (ReplicationSlotKind.Replica, true) => $"Node {slot.Node} gets a new copy by itself when it is back. See `cluster slot list`",
        (_, false) => $"Let its holder go on, or drop it: `cluster slot drop {slot.Name} --shard {shard}`",
        (_, true) => $"Its holder has to begin anew, from a snapshot or a new base: `cluster slot drop {slot.Name} --shard {shard}`, then `cluster slot create {slot.Name} --shard {shard}`",
    };
}
