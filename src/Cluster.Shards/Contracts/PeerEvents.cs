namespace Cluster.Shards.Contracts;

/// <summary>A link carries messages (again). Published on the event stream, local.</summary>
internal sealed record PeerUp(Guid Node, long ProcessId);

/// <summary>
/// The peer is suspected to be down. The link stays up until its longer timeout, and <see cref="PeerUp"/> follows if the peer responds.
/// Published on the local event stream.
/// </summary>
/// <param name="Closed">True if the connection closed, usually because the process ended. False after three missed heartbeats.</param>
internal sealed record PeerBroken(Guid Node, bool Closed);
