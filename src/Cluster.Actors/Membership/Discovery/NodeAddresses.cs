using System.Collections.Concurrent;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Membership;

/// <summary>
/// The nodes' actual addresses. Only the meta shard can correct the topology, and it needs links for that. So a self-reported address
/// applies until the topology lists a new one. Not persisted. One writer, any reader.
/// </summary>
internal sealed class NodeAddresses
{
    /// <summary>A node keeps its address this long after its last message, so a process on a copy of its folder cannot take over.</summary>
    public const long HeldMicros = 3_000_000;

    private readonly ConcurrentDictionary<Guid, Sighting> _sightings = [];

    private sealed record Sighting(string Listed, string Remote, long At);

    public string RemoteOf(NodeEntry listed) => Find(listed)?.Remote ?? listed.Remote;

    /// <summary>The node says that it is at <paramref name="remote"/>. True if that changes <see cref="RemoteOf"/>.</summary>
    public bool Heard(NodeEntry listed, string remote, long now)
    {
        bool isNew = remote != RemoteOf(listed);
        if (isNew && remote != listed.Remote && now - Find(listed)?.At < HeldMicros) return false;
        _sightings[listed.Id] = new Sighting(listed.Remote, remote, now);
        return isNew;
    }

    private Sighting? Find(NodeEntry listed) =>
        _sightings.TryGetValue(listed.Id, out var seen) && seen.Listed == listed.Remote ? seen : null;
}
