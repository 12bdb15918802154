namespace Cluster.Shards.Upkeep.Time;

/// <summary>From the node's archiver: the leader proves soon that its log is complete up to this time of day, in µs since 1970.</summary>
internal sealed record TimeProofWanted(long Through) : IShardEvent;

/// <summary>From a node that stops: its leader appends a time record, because the shard may lose its majority with this node.</summary>
internal sealed record LastRecordWanted : IShardEvent;
