using Cluster.Storage;

namespace Cluster.Actors.Membership;

/// <summary>A file in the data folder is intact but has a format that only newer builds can read.</summary>
public sealed class NewerBuildException(string path, string found)
    : StorageException($"{path} was written by a newer build ({found}): start this node with that one; there is no way back to this build once the cluster was raised to a higher feature level");
