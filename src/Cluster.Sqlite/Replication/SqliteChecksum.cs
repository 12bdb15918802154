using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>The <see cref="LtxChecksum"/> of a whole database at a transaction.</summary>
public readonly record struct SqliteChecksum(TxId TxId, ulong Value)
{
    internal static SqliteChecksum Empty(TxId txId) => new(txId, LtxChecksum.Empty);

    internal SqliteChecksum With(uint number, ReadOnlySpan<byte> page) =>
        new(TxId, LtxChecksum.Toggle(Value, LtxChecksum.OfPage(number, page)));
}
