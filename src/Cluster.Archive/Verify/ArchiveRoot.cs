namespace Cluster.Archive.Verify;

/// <summary>Identifies one archive within a store.</summary>
/// <param name="Prefix">Empty or any path.</param>
/// <param name="Generation">Recovery generation: an operator's unsafe recovery begins a new history, in a folder of its own.</param>
internal sealed record ArchiveRoot(string Prefix, Guid Cluster, long Generation)
{
    /// <summary>Ends with a slash.</summary>
    public string Path { get; } = ArchiveNames.Root(Prefix, Cluster, Generation);
}
