namespace Cluster.Shards.PageLogs;

/// <summary>Reads a page log. Throws <see cref="PageLogException"/>.</summary>
internal interface IPageLogReader
{
    string Name { get; }

    /// <summary>The entries of a level that end after a transaction, oldest first.</summary>
    Task<IReadOnlyList<PageLogEntry>> ListAsync(int level, long after, CancellationToken cancellation);

    /// <summary>One part of the entry that ends with transaction <paramref name="last"/>. The entry must have been listed.</summary>
    Task<byte[]> ReadPartAsync(int level, long last, long part, CancellationToken cancellation);
}
