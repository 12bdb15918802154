namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>A file in the data folder is intact but has a format that only newer builds can read.</summary>
internal sealed class NewerBuildException(string path, string found)
    : StorageException($"{path} was written by a newer build ({found}): start this node with that build. "
        + "A downgrade is impossible once the feature level has been raised");
