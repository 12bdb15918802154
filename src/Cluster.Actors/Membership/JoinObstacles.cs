using Cluster.Actors.Remoting;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Membership;

/// <summary>
/// Says why a new node and its cluster do not meet. A node answers over a connection of its own, so each must be able to dial the other.
/// The new node sees only silence. The member sees the cause.
/// </summary>
internal sealed class JoinObstacles(DiscoverySettings settings, Dials dials)
{
    /// <summary>An answer may take this long while all nodes start.</summary>
    private const long QuietMicros = 3_000_000;

    private readonly Dictionary<long, long> _failingSince = [];

    /// <summary>For a node that has heard no other: a clause to append to what it waits for, or "".</summary>
    /// <param name="wasDialled">Something has connected to this node.</param>
    public string OfSilence(long waitedMicros, bool wasDialled)
    {
        if (waitedMicros < QuietMicros) return "";
        string[] seeds = [.. settings.Seeds.Where(seed => seed != settings.Self.Remote)];
        if (Array.Find(seeds, dials.HasReached) is { } reached)
            return wasDialled ? "" : $"; {Dials.HostAndPort(reached)} runs, but does not reach this node at "
                + $"{Dials.HostAndPort(settings.Self.Remote)}: open that port, and check that this host can be found from there";
        return string.Concat(seeds.Select(seed => dials.FailureOf(seed) is { } cause ? $"; {Dials.HostAndPort(seed)}: {cause}" : ""));
    }

    /// <summary>For the node that has just heard this one. Null unless that has no cluster, and keeps asking while answers fail.</summary>
    /// <param name="now">Monotonic µs.</param>
    public string? OfJoiner(ContactInfo joiner, long now)
    {
        if (joiner.Lineage is not null || dials.FailureOf(joiner.Node.Remote) is not { } cause)
        {
            _failingSince.Remove(joiner.ProcessId);
            return null;
        }

        // The failure may be from before that process has started.
        _failingSince.TryAdd(joiner.ProcessId, now);
        return now - _failingSince[joiner.ProcessId] < QuietMicros ? null
            : $"{joiner.Node.Name} asks to join, but this node cannot reach it at {Dials.HostAndPort(joiner.Node.Remote)}: {cause}";
    }
}
