using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>Counts the signs that a database's schema may have changed. They come with results, and cost no request. Any thread.</summary>
internal sealed class SchemaChanges
{
    private readonly Lock _lock = new();
    private object? _ofWriter, _ofReplica;
    private long _count;

    public long Count => Volatile.Read(ref _count);

    /// <summary>SQLite's own count. If the file cannot be read now, it is a negative number that equals no earlier one.</summary>
    public static long VersionOf(sqlite3 file)
    {
        int code = sqlite3_prepare_v2(file, "PRAGMA schema_version", out var statement);
        using (statement)
        {
            bool hasRow = code == SQLITE_OK && sqlite3_step(statement) == SQLITE_ROW;
            return hasRow ? sqlite3_column_int64(statement, 0) : -TimeProvider.System.GetTimestamp();
        }
    }

    public void Add() => Interlocked.Increment(ref _count);

    public void SeeWriter(string stamp) => See(ref _ofWriter, stamp);

    public void SeeReplica(ReplicaFile file, long schemaVersion) => See(ref _ofReplica, (file, schemaVersion));

    private void See(ref object? last, object stamp)
    {
        lock (_lock)
        {
            bool isFirst = _ofWriter is null && _ofReplica is null;
            if (!isFirst && !stamp.Equals(last)) Add();
            last = stamp;
        }
    }
}
