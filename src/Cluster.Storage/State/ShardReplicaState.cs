namespace Cluster.Storage.State;

/// <summary>The state that a replica must persist: its term, its vote in that term and its incarnation.</summary>
internal readonly record struct ShardReplicaState(Term Term, Guid? VotedFor, long Incarnation);
