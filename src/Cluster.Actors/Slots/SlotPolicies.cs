namespace Cluster.Actors.Slots;

/// <summary>Holds the node's current slot policy, which all its shards read. Thread-safe.</summary>
public sealed class SlotPolicies
{
    private volatile SlotPolicy _current = SlotPolicy.Default;

    public SlotPolicy Current
    {
        get => _current;
        set => _current = value;
    }

    /// <param name="replicaBytes">The log that the shard retains for replicas, fixed when it was opened.</param>
    internal SlotPolicy For(long replicaBytes)
    {
        var current = _current;
        return current.Replicas.Bytes == replicaBytes
            ? current
            : current with { Replicas = current.Replicas with { Bytes = replicaBytes } };
    }
}
