using Cluster.Platform;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Replication;

/// <summary>Reads what Litestream or Hanzo Replicate has recorded about its uploads of a database.</summary>
internal sealed class LitestreamFolder(string database, string metaPath)
{
    /// <summary>Litestream's default, and the folder that a shared meta-path or Hanzo Replicate's default names.</summary>
    private IEnumerable<string> Folders =>
        [Path.Join(Path.GetDirectoryName(database), $".{Path.GetFileName(database)}-litestream"), metaPath];

    /// <summary>The timestamps of its copies of that transaction, in Unix milliseconds. Release 0.5 keeps one of its last upload.</summary>
    public IEnumerable<long> FindMillis(TxId txId) =>
        Find(Path.Join("ltx", "0", LtxFormat.FileName(txId, txId))).Select(ReadMillis).OfType<long>();

    /// <summary>Release 0.3 keeps a copy of the WAL that its last upload came from.</summary>
    public bool Has(LegacyFile last)
    {
        string wal = Path.Join("generations", last.Generation, "wal", $"{last.Index:x8}.wal");
        return Find(wal).Any(file => file.Length > (last.WalOffset ?? 0));
    }

    private static long? ReadMillis(FileInfo file)
    {
        try
        {
            using var content = file.OpenRead();
            return LtxHeader.Read(content).Timestamp.ToUnixTimeMilliseconds();
        }
        catch (LtxException)
        {
            return null;
        }
    }

    /// <summary>A record says nothing about a database that was created after it.</summary>
    private IEnumerable<FileInfo> Find(string name)
    {
        var bornAt = DateTime.UnixEpoch.AddTicks(FileStatus.BirthOf(database) / TimeSpan.NanosecondsPerTick);
        return Folders.Select(folder => new FileInfo(Path.Join(folder, name)))
            .Where(file => file.Exists && file.LastWriteTimeUtc >= bornAt);
    }
}
