namespace Cluster.Storage.Archive.Restore;

/// <summary>The folder cannot be used for this restore. Nothing in it was changed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RestoreFolderException(string message) : StorageException(message);
