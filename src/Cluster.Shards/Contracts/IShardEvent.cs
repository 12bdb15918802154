using Akka.Event;

namespace Cluster.Shards.Contracts;

/// <summary>A message that may arrive after its replica or actor has ended. It is then dropped without a dead-letter warning.</summary>
internal interface IShardEvent : IDeadLetterSuppression;
