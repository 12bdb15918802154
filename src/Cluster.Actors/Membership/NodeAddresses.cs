using System.Collections.Concurrent;
using Akka.Actor;

namespace Cluster.Actors.Membership;

/// <summary>
/// The nodes' actual addresses. Only the meta shard can correct the topology, and it needs links for that. So a self-reported address
/// applies until the topology lists a new one. Not persisted. One writer, any reader.
/// </summary>
internal sealed class NodeAddresses
{
    /// <summary>
    /// A node has this long to answer at its address once another is claimed for it, so a process on a copy of its folder cannot take over.
    /// Earlier silence proves nothing: this process may have been paused, or have just started.
    /// </summary>
    public const long HeldMicros = 3_000_000;

    private readonly ConcurrentDictionary<Guid, Sighting> _sightings = [];

    private sealed record Sighting(string Listed, string Remote, long? ClaimedAt = null);

    /// <summary>Whether a message comes from another address than that node's. The scheme changes with TLS.</summary>
    public static bool IsElsewhere(IActorRef sender, Address node) =>
        sender.Path.Address is { HasGlobalScope: true } from
        && (from.Port != node.Port || !string.Equals(from.Host, node.Host, StringComparison.OrdinalIgnoreCase));

    public string RemoteOf(NodeEntry listed) => Find(listed)?.Remote ?? listed.Remote;

    /// <summary>The node says that it is at <paramref name="remote"/>. True if that changes <see cref="RemoteOf"/>.</summary>
    public bool Heard(NodeEntry listed, string remote, long now)
    {
        bool isNew = remote != RemoteOf(listed);
        long claimedAt = Find(listed)?.ClaimedAt ?? now;
        bool isHeld = isNew && remote != listed.Remote && now - claimedAt < HeldMicros;
        _sightings[listed.Id] = isHeld ? new(listed.Remote, RemoteOf(listed), claimedAt) : new(listed.Remote, remote);
        return isNew && !isHeld;
    }

    private Sighting? Find(NodeEntry listed) =>
        _sightings.TryGetValue(listed.Id, out var seen) && seen.Listed == listed.Remote ? seen : null;
}
