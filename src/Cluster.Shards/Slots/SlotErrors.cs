using System.Globalization;
using Cluster.Shards.Wire;
using Cluster.Storage.Slots;
using ClusterConnections;

namespace Cluster.Shards.Slots;

/// <summary>The RESP errors of slot commands, with advice.</summary>
internal static class SlotErrors
{
    internal static string WithoutElements(string name) => $"ERR the slot '{name}{PeerErrors.SlotWithoutElementsSuffix}";

    internal static bool IsWithoutElements(string? error) => PeerErrors.CodeOf(error) == PeerError.SlotWithoutElements;

    internal static bool IsSealed(string? error) => RedisError.CodeOf(error) == RedisCode.Sealed;

    public static string Describe(SlotVerdict verdict, string name, int shard, ReplicationSlot? slot) => verdict switch
    {
        SlotVerdict.NotLeader => "TRYAGAIN the shard's leader changed before the command took effect",
        SlotVerdict.OutcomeUnknown => "TRYAGAIN the shard's leader changed before the command was committed; it is safe to repeat",
        SlotVerdict.NoSuchSlot => string.Create(CultureInfo.InvariantCulture,
            $"NOSLOT shard {shard} has no replication slot '{name}'; create it with CLUSTER REPLSLOT CREATE {shard} {name}, "
            + $"or see CLUSTER REPLSLOT LIST"),
        SlotVerdict.Invalidated => string.Create(CultureInfo.InvariantCulture,
            $"SLOTLOST replication slot '{name}' of shard {shard} was invalidated: "
            + $"{SlotAlarm.Reason(slot?.Invalidation ?? SlotInvalidation.None)}. "
            + $"Drop it with CLUSTER REPLSLOT DROP {shard} {name}, create it again, and start from a snapshot"),
        SlotVerdict.NameTaken => string.Create(CultureInfo.InvariantCulture,
            $"ERR shard {shard} has a replication slot '{name}' of another kind or with other limits: use another name, "
            + $"or run CLUSTER REPLSLOT DROP {shard} {name} first"),
        SlotVerdict.InvalidName => $"ERR expected the name of a replication slot: 1 to {ReplicationSlotName.BytesMax} of a-z, 0-9, '.', "
            + $"'_', '-', the first a letter or digit; got '{name}'",
        SlotVerdict.TooManySlots => string.Create(CultureInfo.InvariantCulture,
            $"ERR shard {shard} has the maximum number of replication slots; see CLUSTER REPLSLOT LIST {shard}"),
        SlotVerdict.OfReplica =>
            $"ERR '{name}' is the slot of a replica, which the shard advances and drops automatically; see CLUSTER REPLSLOT LIST",
        SlotVerdict.Sealed => string.Create(CultureInfo.InvariantCulture,
            $"SEALED shard {shard} has handed its keys and replication slots to other shards; see `cluster slot list`"),
        SlotVerdict.StartUnavailable => string.Create(CultureInfo.InvariantCulture,
            $"ERR replication slot '{name}' of shard {shard} cannot begin at that LSN: the log is no longer kept, or the slot exists and "
            + $"has passed it. Leave out the LSN, and start from a full copy"),
        SlotVerdict.Moving => PeerErrors.SlotsMoving,
        _ => "OK",
    };
}
