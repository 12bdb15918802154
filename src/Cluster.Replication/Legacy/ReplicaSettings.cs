using Cluster.Storage.Levels.Legacy;

namespace Cluster.Actors.Shards.Core;

public sealed partial record ReplicaSettings
{
    public ReplicaSettings() : this(ReleasedFeatures.Default)
    {
    }
}
