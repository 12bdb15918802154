namespace Cluster.Archive.Restore;

/// <summary>The folder cannot be used for this restore. Nothing in it was changed.</summary>
internal class RestoreFolderException(string message) : StorageException(message);
