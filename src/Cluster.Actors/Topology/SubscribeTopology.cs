using Akka.Actor;

namespace Cluster.Actors.Topology;

// Between the meta shard's actor and the node's topology actor. Local only.

/// <summary>
/// Asks the meta shard's actor to send <see cref="Subscriber"/> the latest committed Topology record and every later one.
/// </summary>
internal sealed record SubscribeTopology(IActorRef Subscriber);
