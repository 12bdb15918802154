namespace Cluster.Replication;

/// <summary>What a replica is started with: what its log and the node file hold after recovery.</summary>
internal sealed record ReplicaStart
{
    /// <summary>This node.</summary>
    public required Guid Node { get; init; }

    /// <summary>As read from the node file.</summary>
    public required ReplicaState State { get; init; }

    /// <summary>
    /// Configurations in LSN order: the one that holds at <see cref="Commit"/>, then every later one in the log. The first may be the
    /// one that the shard was created with (LSN none).
    /// </summary>
    public required IReadOnlyList<Configuration> Configurations { get; init; }

    /// <summary>Timeline of the log. The core keeps a copy of its own.</summary>
    public required TermTable Terms { get; init; }

    /// <summary>Oldest record that the log still holds; `Last.Next` if it holds none.</summary>
    public required Lsn First { get; init; }

    /// <summary>Newest record in the log.</summary>
    public required Lsn Last { get; init; }

    /// <summary>Everything up to here is known to be durable (S2: not above what a sync has covered).</summary>
    public required Lsn Flushed { get; init; }

    /// <summary>Highest commit LSN found, clamped to <see cref="Last"/>.</summary>
    public required Lsn Commit { get; init; }

    public required ReplicaSettings Settings { get; init; }

    /// <summary>Seed of the election timeouts. Different on every node and at every start.</summary>
    public required ulong Seed { get; init; }

    /// <summary>Monotonic µs.</summary>
    public required long Now { get; init; }

    /// <summary>
    /// False if the data may be incomplete after a crash with weak fsync (S3). The core then saves its incarnation as -k and does not
    /// count until it gets a new one. The only voter of a shard continues with what it has.
    /// For a missing folder (R9) the owner saves -k itself before creating an empty one. Then even an only voter does not continue.
    /// </summary>
    public bool Counts { get; init; } = true;

    /// <summary>The cluster has other nodes. An incomplete log then cannot prove that this is the only voter.</summary>
    public bool IsPlacedElsewhere { get; init; }

    /// <summary>The replica is marked as diverged (<see cref="EffectKind.Diverged"/>) and starts stopped.</summary>
    public bool Diverged { get; init; }

    /// <summary>The node does not know cluster time yet.</summary>
    public bool AwaitsTime { get; init; }
}
