using Akka.Configuration;

namespace Cluster.Actors.Persistence;

/// <summary>The journal under the class name that existing configurations give.</summary>
internal sealed class DurableJournal(Config config) : Cluster.Persistence.DurableJournal(config);

/// <summary>The snapshot store under the class name that existing configurations give.</summary>
internal sealed class DurableSnapshotStore(Config config) : Cluster.Persistence.DurableSnapshotStore(config);
