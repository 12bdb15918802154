using Cluster.Storage.Archive.Stores;

namespace Cluster.Archive.Layout;

/// <summary>An archive object does not match its name or side object. The message names it. Nothing is repaired automatically.</summary>
internal sealed class ArchiveException(string name, string reason, Exception? inner = null)
    : StorageException($"archive: {name}: {reason}", inner)
{
    /// <summary>Relative to the archive root.</summary>
    public string Name { get; } = name;

    public string Reason { get; } = reason;

    /// <summary>The object is intact, but has a format version that this program does not know.</summary>
    public bool IsOfOtherVersion { get; init; }

    /// <summary>The object does not exist. In a live archive it may have been merged into another since it was listed.</summary>
    public bool IsMissing => InnerException is ObjectStoreException { Problem: ObjectStoreProblem.NotFound };
}
