using Akka.Event;
using Cluster.Actors.Wire;

namespace Cluster.Actors.Archive;

/// <summary>
/// Between the archivers of two nodes: the receiver's shards should soon be archived up to this time of day, in µs since 1970. It has no
/// reply. If it is lost, they get there with the usual renewals of the lease. It goes through the topology actor, whose path Akka trusts.
/// </summary>
internal sealed record ArchiveTimeWanted(long Through) : IControlMessage, IDeadLetterSuppression;

/// <summary>To this node's archiver: upload what is committed, and have all nodes archive their shards up to the present. Local.</summary>
internal sealed record AdvanceArchive : IDeadLetterSuppression;

/// <summary>To this node's archiver: check now what the store can restore. Local.</summary>
internal sealed record CheckArchive : IDeadLetterSuppression;
