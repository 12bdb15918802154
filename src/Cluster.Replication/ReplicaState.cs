namespace Cluster.Replication;

/// <summary>
/// A replica's durable promises (R1). They are stored outside the shard's folder and are not part of a snapshot.
/// A positive <see cref="Incarnation"/> was issued by a configuration record, and only then do votes and acks count (R9). 0 is a new
/// replica. -k means that records acknowledged as incarnation k may be lost, so the replica needs a higher one.
/// </summary>
internal readonly record struct ReplicaState(Term Term, Guid? Vote, long Incarnation);
