namespace Cluster.Archive.Restore;

/// <summary>A write or deletion of one key.</summary>
/// <param name="Value">Only of a system key that was written.</param>
internal readonly record struct ArchivedOperation(byte[] Key, bool IsDeletion, byte[]? Value);
