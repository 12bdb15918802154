namespace Cluster.Storage.Records;

/// <summary>What a record means. The values are on disk and on the wire: append only. An unknown kind stops the shard.</summary>
internal enum RecordKind : byte
{
    /// <summary>Opens a term, or moves the log forward without effect. No payload.</summary>
    NoOp = 1,

    /// <summary>An atomic list of key operations.</summary>
    Keys = 2,

    /// <summary>Deletes every key of the shard that was written before. No payload.</summary>
    FlushKeys = 3,

    /// <summary>Voters and learners of the shard, with their incarnations.</summary>
    Configuration = 4,

    /// <summary>Content of the meta shard.</summary>
    Topology = 5,

    /// <summary>Promises that no later record has an older timestamp. No payload.</summary>
    Time = 6,

    /// <summary>Operations on the shard's replication slots (docs/formats/slot-records.md).</summary>
    ReplicationSlots = 7,

    /// <summary>
    /// The time of day has jumped (<see cref="Storage.Time.ClockRecord"/>). The only record whose timestamp may decrease.
    /// </summary>
    Clock = 8,

    /// <summary>Events or snapshots of persistent actors. Valid only in a persistence log; a shard rejects it.</summary>
    Persistence = 32,
}
