using Akka.Event;

namespace Cluster.Actors.Shards;

/// <summary>A message that may arrive after its replica or actor has ended. It is then dropped without a dead-letter warning.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IShardEvent : IDeadLetterSuppression;
