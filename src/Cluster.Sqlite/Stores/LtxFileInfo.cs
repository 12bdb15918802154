using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>An LTX file as a store lists it. <see cref="Bytes"/> is the stored size, after any encryption.</summary>
public sealed record LtxFileInfo(int Level, TxId MinTxId, TxId MaxTxId, long Bytes, DateTimeOffset CreatedAt)
{
    public const int SnapshotLevel = 9;

    public override string ToString() => $"level {Level} file {LtxFormat.FileName(MinTxId, MaxTxId)}";

    /// <summary>Whether the file takes a database at that position further.</summary>
    internal bool Continues(TxId position) => MinTxId <= position.Next && MaxTxId > position;

    internal void CheckName(LtxHeader header)
    {
        if (header.MinTxId != MinTxId || header.MaxTxId != MaxTxId)
            throw new LtxException(LtxProblem.TxIds, $"the header has the TXIDs {header.MinTxId}-{header.MaxTxId}, unlike the name");
    }
}
