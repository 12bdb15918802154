namespace Cluster.Actors.Shards.Core;

/// <summary>
/// What a leader knows about another member in this term. Appended is the end of its log at its newest pull. EchoedAt is the send time of
/// the newest message that it has echoed (µs), or 0. Snapshot is the LSN of the snapshot being sent to it, or none.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct MemberView(Member Member, bool IsVoter, Lsn Durable, Lsn Applied, Lsn Appended, long EchoedAt, Lsn Snapshot);

// The leader's view of its members, for the owner.
public sealed partial class ReplicaCore
{
    /// <summary>Other members of the newest configuration; 0 unless this replica leads.</summary>
    public int MemberCount => _members.Length;

    public MemberView MemberAt(int index)
    {
        MemberProgress member = _members[index];
        return new MemberView(
            member.Member, member.IsVoter, member.Durable, member.Applied, member.Appended, member.Echo, member.Snapshot);
    }

    /// <summary>A snapshot is being sent to a member. The shard is not parked until that has ended.</summary>
    public void SnapshotBegan(Guid node, Lsn lsn) => SetSnapshot(node, lsn);

    public void SnapshotEnded(Guid node) => SetSnapshot(node, Lsn.None);

    private void SetSnapshot(Guid node, Lsn lsn)
    {
        foreach (MemberProgress member in _members)
        {
            if (member.Member.Node == node)
                member.Snapshot = lsn;
        }
    }
}
