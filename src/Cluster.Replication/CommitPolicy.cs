namespace Cluster.Replication;

/// <summary>When a write is answered (R10). Values travel between nodes: append only.</summary>
internal enum CommitPolicy : byte
{
    /// <summary>What the node that evaluates the command has configured.</summary>
    Default = 0,

    /// <summary>Durable on a majority of the shard's voters.</summary>
    Quorum = 1,

    /// <summary>Durable at the leader only: can be lost at a failover.</summary>
    Local = 2,

    /// <summary>
    /// Durable at the leader and at n other voters. Whether it can be lost depends on n: <see cref="WritePolicy.SurvivesFailover"/>.
    /// </summary>
    AckN = 3,

    /// <summary>Committed, and durable at every voter.</summary>
    All = 4,

    /// <summary>Committed, and durable in n regions.</summary>
    Regions = 5,
}
