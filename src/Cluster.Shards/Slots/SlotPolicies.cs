using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots;

/// <summary>What the slot manager publishes to its node: above all the policy, by which the shards measure. Thread-safe.</summary>
internal sealed class SlotPolicies
{
    private volatile SlotPolicy _current = SlotPolicy.Default;

    public SlotPolicy Current
    {
        get => _current;
        set => _current = value;
    }

    /// <summary>`cluster.slots`. Set it before the manager starts.</summary>
    public ReplicationSlotLimits Configured { get; set; } = SlotPolicy.Default.Others;

    internal SlotSummary? Summary { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <param name="replicaBytes">The log that the shard retains for replicas, fixed when it was opened.</param>
    internal SlotPolicy For(long replicaBytes)
    {
        var current = _current;
        return current.Replicas.Bytes == replicaBytes
            ? current
            : current with { Replicas = current.Replicas with { Bytes = replicaBytes } };
    }
}
