using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>The next step toward joining the Akka cluster.</summary>
internal enum JoinStep
{
    Wait,

    /// <summary>Join the formed cluster at <see cref="JoinDecision.Address"/>.</summary>
    Join,

    /// <summary>Ask <see cref="JoinDecision.Ask"/> for the right to form it.</summary>
    AskForGrants,

    /// <summary>Form the Akka cluster by joining this node's own address.</summary>
    Form,

    /// <summary>A larger Akka cluster of these nodes exists. Leave the current one by building a new ActorSystem.</summary>
    Rebuild,
}

internal readonly record struct JoinDecision(JoinStep Step, string Address, ImmutableArray<string> Ask);

/// <summary>
/// Decides how the nodes converge on one Akka cluster without a fixed first seed. Pure. Akka membership is advisory: no shard depends on
/// it, so a mistake here affects status, not data.
/// Invariants:
/// J1 A node forms an Akka cluster only with grants from a majority of the nodes it knows, including itself. Readers do not count.
/// J2 A node grants one candidate per <see cref="GrantMicros"/>, and none while it is in, or knows of, a formed cluster.
/// J3 A node asks for grants only if it hears every node, or has heard a majority for <see cref="ListenMicros"/>.
/// Nothing is durable. A forgotten grant can at worst create a second cluster, which <see cref="JoinStep.Rebuild"/> resolves.
/// </summary>
internal sealed class JoinCore(NodeEntry self)
{
    public const long GrantMicros = 30_000_000;

    /// <summary>The candidate's use of a grant expires before the granter's promise does.</summary>
    private const long GrantUseMicros = 10_000_000;

    private const long FreshMicros = 2_000_000;

    /// <summary>A silent node may be in a formed cluster. It is heard within a probe, a refused dial's pause and a connect.</summary>
    private const long ListenMicros = 5_000_000;

    /// <summary>How long a larger cluster must be seen before this node leaves its own.</summary>
    private const long ElsewhereMicros = 5_000_000;

    /// <summary>How long a welcomed node may stay unknown to a formed cluster before it starts over.</summary>
    private const long StrandedMicros = 8_000_000;

    /// <summary>How long a node may lead the meta shard from outside the Akka cluster. A join takes less.</summary>
    private const long OutsiderMicros = 15_000_000;

    private readonly Dictionary<Guid, (ContactInfo Info, long At)> _contacts = [];
    private readonly Dictionary<Guid, long> _granted = [];
    private readonly Dictionary<Guid, long> _answeredAt = [];
    private Guid _grantedTo;
    private long _grantedAt = long.MinValue / 2;
    private long _elsewhereSince = long.MaxValue;
    private long _strandedSince = long.MaxValue;
    private long? _outsiderSince;
    private long? _majoritySince;

    public void Heard(ContactInfo info, long now)
    {
        if (info.Node.Id != self.Id) _contacts[info.Node.Id] = (info, now);
        if (info.IsAnswer) _answeredAt[info.Node.Id] = now;
    }

    /// <summary>Address of a formed cluster of this cluster id that a peer is in, or "".</summary>
    public string FormedElsewhere(TopologyContent topology, long now)
    {
        string formed = "";
        foreach (var (node, contact) in _contacts)
        {
            if (!IsMember(contact, topology, now)) continue;
            // A peer that has not answered may be one that this node cannot dial.
            if (_answeredAt.TryGetValue(node, out long at) && IsFresh(at, now)) return contact.Info.Formed;
            if (formed.Length == 0) formed = contact.Info.Formed;
        }

        return formed;
    }

    /// <param name="joined">This node is a member of an Akka cluster with these node ids; empty while it is not Up in one.</param>
    /// <param name="welcomed">A member has let this node in, but it is not Up yet.</param>
    public JoinDecision Decide(TopologyContent topology, ImmutableArray<Guid> joined, bool welcomed, long now)
    {
        if (IsStranded(topology, welcomed, now)) return new JoinDecision(JoinStep.Rebuild, "", []);
        if (joined.Length > 0) return new JoinDecision(IsElsewhere(topology, joined, now) ? JoinStep.Rebuild : JoinStep.Wait, "", []);

        string formed = FormedElsewhere(topology, now);
        if (formed.Length > 0)
        {
            _majoritySince = null;
            return new JoinDecision(JoinStep.Join, formed, []);
        }

        if (topology.IsReader(self.Id)) return new JoinDecision(JoinStep.Wait, "", []);
        var reachable = ImmutableArray.CreateBuilder<string>();
        var lowest = self.Remote;
        var voters = topology.Nodes.RemoveAll(node => topology.IsReader(node.Id));
        int known = voters.Length;
        int grants = 0;
        foreach (var node in voters)
        {
            if (node.Id == self.Id)
            {
                if (Grants(self.Id, now)) grants++;
                continue;
            }

            if (!_contacts.TryGetValue(node.Id, out var contact) || !IsFresh(contact.At, now)) continue;
            reachable.Add(contact.Info.Node.Remote);
            if (string.CompareOrdinal(contact.Info.Node.Remote, lowest) < 0) lowest = contact.Info.Node.Remote;
            if (_granted.TryGetValue(node.Id, out long at) && now - at <= GrantUseMicros) grants++;
        }

        bool majority = (reachable.Count + 1) * 2 > known;
        _majoritySince = majority ? _majoritySince ?? now : null;
        bool hasListened = reachable.Count + 1 >= known || now - _majoritySince >= ListenMicros; // J3
        if (!hasListened || lowest != self.Remote) return new JoinDecision(JoinStep.Wait, "", []);
        if (grants * 2 <= known) return new JoinDecision(JoinStep.AskForGrants, "", reachable.ToImmutable());
        _grantedTo = self.Id;
        _grantedAt = now;
        return new JoinDecision(JoinStep.Form, self.Remote, []);
    }

    /// <summary>
    /// The members to which this node should offer the meta shard now. A leader outside the Akka cluster can down no member, and its own
    /// join may wait for just that. Another outsider would be no better.
    /// </summary>
    public ImmutableArray<Guid> MetaSuccessors(TopologyContent topology, bool leadsAsOutsider, long now)
    {
        _outsiderSince = leadsAsOutsider ? _outsiderSince ?? now : null;
        if (_outsiderSince is not { } since || now - since < OutsiderMicros) return [];
        _outsiderSince = now;
        return [.. _contacts.Where(contact => IsMember(contact.Value, topology, now)).Select(contact => contact.Key)];
    }

    public bool OnRequest(Guid candidate, string formed, long now)
    {
        if (formed.Length > 0 || !Grants(candidate, now)) return false;
        _grantedTo = candidate;
        _grantedAt = now;
        return true;
    }

    public void OnAnswer(Guid from, bool granted, long now)
    {
        if (granted) _granted[from] = now;
        else _granted.Remove(from);
    }

    /// <summary>
    /// Whether the member that welcomed this node died before gossiping it. The others then ignore this node, and a welcomed system cannot
    /// join again.
    /// </summary>
    private bool IsStranded(TopologyContent topology, bool welcomed, long now)
    {
        bool unknown = false;
        foreach (var (_, contact) in _contacts)
        {
            if (!IsMember(contact, topology, now)) continue;
            if (contact.Info.Members.Contains(self.Id)) return Stranded(false, now);
            unknown = true;
        }

        return Stranded(welcomed && unknown, now);
    }

    private bool Stranded(bool stranded, long now)
    {
        if (!stranded) _strandedSince = long.MaxValue;
        else if (_strandedSince == long.MaxValue) _strandedSince = now;
        return stranded && now - _strandedSince >= StrandedMicros;
    }

    private bool Grants(Guid candidate, long now) => _grantedTo == candidate || now - _grantedAt > GrantMicros;

    /// <summary>
    /// Whether this node should leave its Akka cluster for another, since Akka clusters do not merge. A member list alone proves nothing: a
    /// node that stopped while admitting others lists them forever. So a member counts only if it agrees. The smaller cluster yields; in a
    /// tie, the one without the lowest address. Lists contain only addresses in the topology, so a new or moved node decides nothing until
    /// it is listed.
    /// </summary>
    private bool IsElsewhere(TopologyContent topology, ImmutableArray<Guid> joined, long now)
    {
        bool elsewhere = false;
        if (topology.Find(self.Id) is { } entry && entry.Remote == self.Remote)
        {
            var own = SizeOf(topology, entry, joined, now);
            foreach (var node in topology.Nodes)
            {
                var members = MembersOf(topology, node, joined, now);
                if (members.IsEmpty || (joined.Contains(node.Id) && members.Contains(self.Id))) continue;
                var theirs = SizeOf(topology, node, joined, now);
                elsewhere |= theirs.Members != own.Members
                    ? theirs.Members > own.Members
                    : string.CompareOrdinal(theirs.Lowest, own.Lowest) < 0;
            }
        }

        if (!elsewhere) _elsewhereSince = long.MaxValue;
        else if (_elsewhereSince == long.MaxValue) _elsewhereSince = now;
        return elsewhere && now - _elsewhereSince >= ElsewhereMicros;
    }

    /// <summary>
    /// The size of the Akka cluster of <paramref name="node"/>, excluding nodes that report another one, and the lowest address among those
    /// that report this one.
    /// </summary>
    private (int Members, string Lowest) SizeOf(TopologyContent topology, NodeEntry node, ImmutableArray<Guid> joined, long now)
    {
        int size = 0;
        string? lowest = null;
        var members = MembersOf(topology, node, joined, now);
        foreach (var member in topology.Nodes)
        {
            if (!members.Contains(member.Id)) continue;
            var theirs = MembersOf(topology, member, joined, now);
            if (!theirs.IsEmpty && !theirs.Contains(node.Id)) continue;
            size++;
            if (!theirs.IsEmpty && (lowest is null || string.CompareOrdinal(member.Remote, lowest) < 0)) lowest = member.Remote;
        }

        return (size, lowest ?? "");
    }

    /// <summary>
    /// The members that the node reports, including itself. Empty if it has no Akka cluster, is unreachable, or has another topology or
    /// address.
    /// </summary>
    private ImmutableArray<Guid> MembersOf(TopologyContent topology, NodeEntry node, ImmutableArray<Guid> joined, long now)
    {
        if (node.Id == self.Id) return joined;
        if (!_contacts.TryGetValue(node.Id, out var contact) || !IsFresh(contact.At, now)) return [];
        var info = contact.Info;
        return info.ClusterId == topology.ClusterId && info.TopologyEpoch == topology.Epoch && info.Node.Remote == node.Remote
            ? info.Members
            : [];
    }

    private static bool IsMember((ContactInfo Info, long At) contact, TopologyContent topology, long now) =>
        IsFresh(contact.At, now) && contact.Info.ClusterId == topology.ClusterId && contact.Info.Formed.Length > 0;

    private static bool IsFresh(long at, long now) => now - at <= FreshMicros;
}
