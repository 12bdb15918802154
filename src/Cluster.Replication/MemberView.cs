namespace Cluster.Replication;

/// <summary>
/// What a leader knows about another member in this term. Appended is the end of its log at its newest pull. EchoedAt is the send time of
/// the newest message that it has echoed (µs), or 0. Snapshot is the LSN of the snapshot being sent to it, or none.
/// </summary>
internal readonly record struct MemberView(
    Member Member, bool IsVoter, Lsn Durable, Lsn Applied, Lsn Appended, long EchoedAt, Lsn Snapshot);
