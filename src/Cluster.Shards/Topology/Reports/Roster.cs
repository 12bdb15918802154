using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Reports;

/// <summary>The nodes that a <see cref="UnsafeRecovery.RollCall"/> needs.</summary>
/// <param name="Callable">Those that are reachable.</param>
internal sealed record Roster(ImmutableArray<Guid> All, IEnumerable<Guid> Callable, Func<Guid, string> NameOf)
{
    public static Roster Of(TopologySnapshot topology)
    {
        ImmutableArray<Guid> all = [.. topology.Content.Nodes.Select(node => node.Id)];
        var callable = all.Zip(topology.Levels).Where(node => node.Second is not null);
        return new Roster(all, callable.Select(node => node.First), node => topology.Content.Find(node)?.Name ?? node.ToString());
    }
}
