using Cluster.Shards.Batches;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Slots;

/// <summary>Where limits come from. A higher value overrides a lower one. The values are on disk and on the wire.</summary>
internal enum SlotLimitsOrigin : byte
{
    Configuration = 0,

    /// <summary>`cluster slot limits` below feature level 7, which each node stored for itself.</summary>
    Journal = 1,

    /// <summary>`cluster slot limits`, through the meta shard.</summary>
    Command = 2,
}

/// <summary>The default limits of archiver and consumer slots, as a node has them or as the topology has them for all nodes.</summary>
internal sealed record SlotDefaults(SetSlotLimits Limits, SlotLimitsOrigin Origin)
{
    /// <summary>Of the same origin, each limit is the more generous one, so a disagreement between nodes never costs a slot.</summary>
    internal static SlotDefaults? Merge(SlotDefaults? a, SlotDefaults? b)
    {
        if (a is null || b is null) return a ?? b;
        if (a.Origin != b.Origin || a == b) return a.Origin > b.Origin ? a : b;
        static long Wider(long x, long y) => x == 0 || y == 0 ? 0 : Math.Max(x, y);
        var (x, y) = (a.Limits, b.Limits);
        return a with
        {
            Limits = new(Wider(x.MaxRecords, y.MaxRecords), Wider(x.MaxBytes, y.MaxBytes), Wider(x.MaxIdleMicros, y.MaxIdleMicros)),
        };
    }

    /// <summary>What the topology should have. It needs nothing while all nodes are configured alike.</summary>
    /// <param name="recorded">What it has.</param>
    /// <param name="ofNodes">Null for a node that does not report. Configured limits fall only when all nodes do.</param>
    internal static SlotDefaults? Agree(SlotDefaults? recorded, SlotDefaults?[] ofNodes)
    {
        if (recorded?.Origin == SlotLimitsOrigin.Configuration && Array.IndexOf(ofNodes, null) < 0) recorded = null;
        var merged = ofNodes.Aggregate(recorded, Merge);
        bool areAlike = recorded is null && ofNodes.All(own => own is null || own == merged);
        return areAlike && merged?.Origin == SlotLimitsOrigin.Configuration ? null : merged;
    }

    internal void Write(WireWriter to)
    {
        Limits.WriteTo(to);
        to.U8((byte)Origin);
    }

    internal static SlotDefaults Read(ref WireReader from)
    {
        var read = new SlotDefaults(SetSlotLimits.Read(ref from), (SlotLimitsOrigin)from.U8());
        return Enum.IsDefined(read.Origin) ? read : throw new WireFormatException($"unknown origin {read.Origin} of the slot limits");
    }
}
