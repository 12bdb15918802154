using Akka.Cluster;

namespace Cluster.Actors.Topology;

/// <summary>Translates Akka.Cluster's events for <see cref="PresenceMarks"/>.</summary>
internal static class MemberEvents
{
    public static void Note(this PresenceMarks marks, ClusterEvent.IClusterDomainEvent happened)
    {
        var (member, change) = happened switch
        {
            ClusterEvent.UnreachableMember lost => (lost.Member, MemberChange.Unreachable),
            ClusterEvent.ReachableMember back => (back.Member, MemberChange.Reachable),
            ClusterEvent.IMemberEvent { Member: var changed } => (changed, changed.Status switch
            {
                MemberStatus.Leaving or MemberStatus.Exiting => MemberChange.Leaving,
                MemberStatus.Down or MemberStatus.Removed => MemberChange.Removed,
                _ => MemberChange.Up,
            }),
            _ => throw new ArgumentException($"{happened} is not an event of a member", nameof(happened)),
        };
        marks.Note(member.Address.ToString(), member.UniqueAddress.Uid, change);
    }
}
