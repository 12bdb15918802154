namespace Cluster.Shards.Topology;

/// <summary>Akka.Cluster's events, without its types.</summary>
internal enum MemberChange
{
    Up,
    Leaving,
    Unreachable,
    Reachable,
    Removed,
}

/// <summary>
/// Turns Akka.Cluster's events into marks in the topology (M12). Every node notes them, and the meta shard's leader proposes. Pure.
/// An event may be false or late, so a mark is only advice: it moves leaders and ends waits, and no quorum depends on it.
/// A return is marked at once. The next departure of that node then waits for a pause, which doubles while the node flaps.
/// </summary>
internal sealed class PresenceMarks
{
    private const long PauseMicrosMin = 1_000_000, PauseMicrosMax = 32_000_000;

    /// <summary>A node that stays for this long beyond its pause no longer flaps.</summary>
    private const long SteadyMicros = 60_000_000;

    private readonly Dictionary<string, (long Uid, NodePresence Status, bool IsUnreachable)> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<Guid, (NodePresence Marked, long PauseMicros, long PausedUntil)> _nodes = [];

    /// <param name="address">As in <see cref="NodeEntry.Remote"/>.</param>
    /// <param name="uid">Tells apart the ActorSystems that follow each other at the address.</param>
    public void Note(string address, long uid, MemberChange change)
    {
        bool isKnown = _members.TryGetValue(address, out var member);
        if (!isKnown || member.Uid != uid)
        {
            // The end of an earlier ActorSystem says nothing about the present one.
            if (isKnown && change != MemberChange.Up && member.Status != NodePresence.Removed) return;
            member = (uid, NodePresence.Up, false);
        }

        _members[address] = change switch
        {
            MemberChange.Up => member with { Status = NodePresence.Up },
            MemberChange.Leaving => member with { Status = NodePresence.Leaving },
            MemberChange.Removed => member with { Status = NodePresence.Removed },
            _ => member with { IsUnreachable = change == MemberChange.Unreachable },
        };
    }

    /// <summary>Returns the same instance if no mark changes.</summary>
    /// <param name="content">The newest committed topology.</param>
    /// <param name="isHeard">Whether that node's reports arrive here.</param>
    /// <param name="now">Monotonic µs.</param>
    public TopologyContent Apply(TopologyContent content, Func<Guid, bool> isHeard, long now)
    {
        foreach (var node in content.Nodes)
        {
            var mark = content.MarkOf(node.Id);
            bool isPaused = IsPaused(mark, now);
            var wanted = content.Nodes.Length == 1 ? NodePresence.Up : Wanted(node.Remote, mark.Presence, isHeard(node.Id));
            // Any step back is a return, so no sequence of events gets around the pause.
            if (wanted < mark.Presence || isPaused) wanted = NodePresence.Up;
            content = content.WithMark(mark with { Presence = wanted }) ?? content;
        }

        return content;
    }

    /// <summary>
    /// Akka calls both ends of a cut link unreachable, and removes the earlier process of a node that is back. Neither counts for a node
    /// that is heard. Nor is a node up before it is heard: another one may have taken its address.
    /// </summary>
    private NodePresence Wanted(string address, NodePresence marked, bool isHeard) => _members.GetValueOrDefault(address) switch
    {
        { Status: NodePresence.Removed } when !isHeard || marked is NodePresence.Leaving or NodePresence.Removed => NodePresence.Removed,
        { IsUnreachable: true } when !isHeard && marked < NodePresence.Unreachable => NodePresence.Unreachable,
        { Status: NodePresence.Leaving, IsUnreachable: false } when isHeard || marked == NodePresence.Up => NodePresence.Leaving,
        _ => isHeard ? NodePresence.Up : marked,
    };

    private bool IsPaused(NodeMark mark, long now)
    {
        var (before, pause, until) = _nodes.GetValueOrDefault(mark.Node, (mark.Presence, 0, now));
        if (mark.Presence == NodePresence.Up && before != NodePresence.Up)
        {
            pause = now - until > SteadyMicros ? PauseMicrosMin : Math.Clamp(2 * pause, PauseMicrosMin, PauseMicrosMax);
            until = now + pause;
        }

        _nodes[mark.Node] = (mark.Presence, pause, until);
        return mark.Presence == NodePresence.Up && now < until;
    }
}
