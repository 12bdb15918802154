namespace Cluster.Server.Sqlite;

/// <summary>A database as one node sees it.</summary>
internal sealed record DatabaseDocument(
    string Name, int Shard, string Role, string? WriterNode, string? WriterHttp,
    long Generation, long Txid, string? ReplicaPath, long ReplicaTxid, long LogBytes, string? Problem,
    string? Id = null, string? ReplicaToken = null, long? ReplicaOpening = null)
{
    /// <summary>Always null, like <see cref="Lease"/>. A node of level 10 reads no status that lacks the two.</summary>
    public string? Path => null;

    public string? Lease => null;
}

/// <param name="Readable">The names of those that the caller may read. Only on request, like <paramref name="Writable"/>.</param>
internal sealed record DatabaseList(DatabaseDocument[] Databases, string[]? Readable = null, string[]? Writable = null);

/// <summary>The LTX files of one level.</summary>
internal sealed record LevelDocument(LevelDocument.FileRow[] Files)
{
    public sealed record FileRow(long MinTxid, long MaxTxid, long Bytes, DateTimeOffset Time);
}
