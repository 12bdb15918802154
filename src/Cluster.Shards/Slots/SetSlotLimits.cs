using Cluster.Shards.Wire;

namespace Cluster.Shards.Slots;

/// <summary>The default limits of all slots but those of replicas. They override cluster.slots; 0 means no limit.</summary>
internal sealed record SetSlotLimits(long MaxRecords, long MaxBytes, long MaxIdleMicros)
{
    internal static SetSlotLimits Read(ref WireReader reader) => new(reader.I64(), reader.I64(), reader.I64());

    internal void WriteTo(WireWriter writer)
    {
        writer.I64(MaxRecords);
        writer.I64(MaxBytes);
        writer.I64(MaxIdleMicros);
    }
}
