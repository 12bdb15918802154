using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Reports;

/// <summary>
/// Finds the nodes that should not lead, because they are impaired or some clients cannot reach them (docs/design/membership.md).
/// Each node computes its own penalty and reports it. No node takes another's for less, so leadership does not circle.
/// A penalty affects only the choice of leader, never safety.
/// </summary>
internal sealed class LeaderPenalties(Guid self, ShardMembersMap members)
{
    /// <summary>Its certificate is refused, or its disk hangs. Its connections still work, so this weighs less than a cut link.</summary>
    public const int Impaired = 1;

    /// <summary>For each node that runs and has no link with this one.</summary>
    public const int CutLink = 2;

    /// <summary>When a node starts or dies, the others do not all notice at the same moment.</summary>
    private const long CutMicros = 2_000_000;

    public static readonly IReadOnlyDictionary<Guid, int> None = new Dictionary<Guid, int>();

    private readonly Dictionary<Guid, long> _cutSince = [];

    /// <summary>Nodes of the topology whose reports do not arrive here.</summary>
    public ImmutableArray<Guid> Unheard { get; private set; } = [];

    /// <summary>Nodes that run, but have had no link with this one for a while, in one direction or both.</summary>
    public ImmutableArray<Guid> Cut { get; private set; } = [];

    public int Own { get; private set; }

    /// <summary>The penalties above zero. The instance changes only when they do.</summary>
    public IReadOnlyDictionary<Guid, int> All { get; private set; } = None;

    /// <summary>Returns true if this node's report changes.</summary>
    public bool Review(TopologyContent content, bool isImpaired, long now)
    {
        bool isSettled = Own == 0 && Unheard.IsEmpty && All.Count == 0 && _cutSince.Count == 0;
        return !(isSettled && !isImpaired && AreAllLinked(content, now)) && Recompute(content, isImpaired, now);
    }

    /// <summary>The usual case, which allocates nothing.</summary>
    private bool AreAllLinked(TopologyContent content, long now)
    {
        foreach (var node in content.Nodes)
        {
            if (node.Id == self) continue;
            if (members.RecentReportOf(node.Id, now) is null or { Penalty: > 0 } or { Unheard.IsEmpty: false }) return false;
        }

        return true;
    }

    private bool Recompute(TopologyContent content, bool isImpaired, long now)
    {
        ImmutableArray<Guid> others = [.. content.Nodes.Select(node => node.Id).Where(node => node != self)];
        var reports = others.Select(node => members.RecentReportOf(node, now)).OfType<NodeReport>().ToDictionary(report => report.Node);
        ImmutableArray<Guid> unheard = [.. others.Where(node => !reports.ContainsKey(node))];

        // An older build lists nobody although it may hear nobody.
        var witnesses = reports.Values.Where(report => report.Penalty >= 0 && !report.HearsNoOther(content)).ToArray();

        // A witness with another topology may not know the node, so it only upholds a known cut. Nodes adopt a topology one by one.
        bool Counts(NodeReport witness, Guid node) => witness.Epoch == content.Epoch || _cutSince.ContainsKey(node);
        Guid[] cut =
        [
            .. unheard.Where(node => witnesses.Any(witness => Counts(witness, node) && !witness.Unheard.Contains(node))),
            .. witnesses.Where(witness => Counts(witness, witness.Node) && witness.Unheard.Contains(self)).Select(witness => witness.Node),
        ];
        foreach (var node in _cutSince.Keys.Except(cut).ToArray()) _cutSince.Remove(node);
        foreach (var node in cut) _cutSince.TryAdd(node, now);
        Cut = [.. others.Where(node => _cutSince.TryGetValue(node, out long since) && now - since >= CutMicros)];

        int own = Cut.Length * CutLink + (isImpaired ? Impaired : 0);
        bool isNews = own != Own || !unheard.SequenceEqual(Unheard);
        (Own, Unheard) = (own, unheard);

        var all = reports.Values
            .Select(report => (report.Node, Penalty: own > 0 ? Suspect(report, reports, witnesses) : report.Penalty))
            .Append((Node: self, Penalty: own)).Where(node => node.Penalty > 0).ToDictionary();
        if (all.Count != All.Count || all.Except(All).Any()) All = all;
        return isNews;
    }

    /// <summary>
    /// The penalty that a node will report if its links stay as they are. A node that returns has none at first, and is still no better
    /// leader than this one. Nor is an older build, which would balance the shard back.
    /// </summary>
    private int Suspect(NodeReport other, Dictionary<Guid, NodeReport> reports, NodeReport[] witnesses)
    {
        if (other.Penalty < 0) return Own;
        var running = other.Unheard.Where(node => node == self || reports.ContainsKey(node) || _cutSince.ContainsKey(node));
        var deaf = witnesses.Where(witness => witness.Unheard.Contains(other.Node)).Select(witness => witness.Node);
        return Math.Max(other.Penalty, running.Union(deaf).Count() * CutLink);
    }
}
