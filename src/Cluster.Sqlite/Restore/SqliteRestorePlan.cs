using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite;

/// <summary>The files of a restore and the state that they lead to.</summary>
public sealed class SqliteRestorePlan
{
    internal SqliteRestorePlan(IReadOnlyList<LtxFileInfo> files, IReadOnlyList<LegacyFile> legacyFiles, DateTimeOffset timestamp) =>
        (Files, LegacyFiles, Timestamp) = (files, legacyFiles, timestamp);

    /// <summary>Oldest first. Empty for a replica of Litestream 0.3.</summary>
    public IReadOnlyList<LtxFileInfo> Files { get; }

    /// <summary>Zero for a replica of Litestream 0.3.</summary>
    public TxId TxId => Files.Count > 0 ? Files[^1].MaxTxId : TxId.Zero;

    /// <summary>When the restored state was replicated.</summary>
    public DateTimeOffset Timestamp { get; }

    internal IReadOnlyList<LegacyFile> LegacyFiles { get; }
}
