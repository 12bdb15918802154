using System.Collections.Immutable;

namespace Cluster.Actors.Topology;

/// <summary>
/// Finds the nodes that should not lead, because some clients cannot reach them through their own node (docs/design/membership.md).
/// Each node computes its own penalty and reports it. So all nodes compare the same numbers, and leadership does not circle.
/// A penalty affects only the choice of leader, never safety.
/// </summary>
internal sealed class LeaderPenalties(Guid self)
{
    /// <summary>Its open connections still work, so this weighs less than one cut link.</summary>
    public const int RefusedCertificate = 1;

    /// <summary>For each node that runs and has no link with this one.</summary>
    public const int CutLink = 2;

    /// <summary>When a node starts or dies, the others do not all notice at the same moment.</summary>
    private const long CutMicros = 2_000_000;

    private readonly Dictionary<Guid, NodeReport> _reports = [];
    private readonly Dictionary<Guid, long> _cutSince = [];

    /// <summary>Nodes of the topology whose reports do not arrive here.</summary>
    public ImmutableArray<Guid> Unheard { get; private set; } = [];

    /// <summary>Nodes that run, but have had no link with this one for a while, in one direction or both.</summary>
    public ImmutableArray<Guid> Cut { get; private set; } = [];

    public int Own { get; private set; }

    /// <summary>The penalties above zero. The instance changes only when they do.</summary>
    public IReadOnlyDictionary<Guid, int> All { get; private set; } = ImmutableDictionary<Guid, int>.Empty;

    public void Take(NodeReport report) => _reports[report.Node] = report;

    /// <summary>Returns true if this node's report changes.</summary>
    public bool Review(TopologyContent content, Func<Guid, bool> isHeard, bool isCertificateRefused, long now)
    {
        ImmutableArray<Guid> others = [.. content.Nodes.Select(node => node.Id).Where(node => node != self)];
        ImmutableArray<Guid> unheard = [.. others.Where(node => !isHeard(node))];
        foreach (var node in _reports.Keys.Except(others.Except(unheard)).ToArray()) _reports.Remove(node);

        // An older build, or a node with another topology, may list nobody although it hears nobody.
        var witnesses = _reports.Values.Where(report => report.Penalty >= 0 && report.Epoch == content.Epoch).ToArray();
        Guid[] cut =
        [
            .. unheard.Where(node => witnesses.Any(witness => !witness.Unheard.Contains(node))),
            .. witnesses.Where(witness => witness.Unheard.Contains(self)).Select(witness => witness.Node),
        ];
        foreach (var node in _cutSince.Keys.Except(cut).ToArray()) _cutSince.Remove(node);
        foreach (var node in cut) _cutSince.TryAdd(node, now);
        Cut = [.. others.Where(node => _cutSince.TryGetValue(node, out long since) && now - since >= CutMicros)];

        int own = Cut.Length * CutLink + (isCertificateRefused ? RefusedCertificate : 0);
        bool isNews = own != Own || !unheard.SequenceEqual(Unheard);
        (Own, Unheard) = (own, unheard);

        var all = _reports.Values.Where(report => report.Penalty > 0).ToDictionary(report => report.Node, report => report.Penalty);
        if (own > 0) all[self] = own;
        if (all.Count != All.Count || all.Except(All).Any()) All = all;
        return isNews;
    }
}
