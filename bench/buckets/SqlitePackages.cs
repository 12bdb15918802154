using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Bench.Buckets;

/// <summary>The peer: prepared statements, the indexed fields as columns, and a bucket's cache, WAL size, locking and durability.</summary>
internal sealed class SqlitePackages : IDisposable
{
    private readonly sqlite3 _database;
    private readonly sqlite3_stmt _insert, _find, _range;

    public SqlitePackages(string path)
    {
        Batteries_V2.Init();
        Check(sqlite3_open(path, out _database));
        Check(sqlite3_exec(_database, """
            PRAGMA page_size = 8192; PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
            PRAGMA cache_size = -65536; PRAGMA wal_autocheckpoint = 4096;
            CREATE TABLE packages(id UNIQUE, name, section, size, document);
            CREATE INDEX by_name ON packages(name); CREATE INDEX by_section ON packages(section); CREATE INDEX by_size ON packages(size);
            """));
        Check(sqlite3_prepare_v2(_database, "INSERT INTO packages VALUES(?, ?, ?, ?, ?)", out _insert));
        Check(sqlite3_prepare_v2(_database, "SELECT document FROM packages WHERE name = ?", out _find));
        Check(sqlite3_prepare_v2(_database, "SELECT document FROM packages WHERE size >= ? ORDER BY size LIMIT 1000", out _range));
    }

    public long Insert(Package[] packages)
    {
        Check(sqlite3_exec(_database, "BEGIN"));
        foreach (var package in packages)
        {
            sqlite3_bind_int(_insert, 1, package.Id);
            sqlite3_bind_text(_insert, 2, package.Name);
            sqlite3_bind_text(_insert, 3, package.Section);
            sqlite3_bind_int64(_insert, 4, package.Size);
            sqlite3_bind_blob(_insert, 5, package.Bson);
            Run(_insert);
        }

        Check(sqlite3_exec(_database, "COMMIT"));
        return packages.Length;
    }

    public long Find(Package package)
    {
        sqlite3_bind_text(_find, 1, package.Name);
        return Run(_find);
    }

    public long Range(Package first)
    {
        sqlite3_bind_int64(_range, 1, first.Size);
        return Run(_range);
    }

    public void Dispose()
    {
        foreach (var handle in new IDisposable[] { _insert, _find, _range, _database }) handle.Dispose();
    }

    /// <summary>Returns the bytes of the documents found.</summary>
    private long Run(sqlite3_stmt statement)
    {
        long bytes = 0;
        while (sqlite3_step(statement) == SQLITE_ROW) bytes += sqlite3_column_blob(statement, 0).ToArray().Length;
        Check(sqlite3_reset(statement));
        return bytes;
    }

    private void Check(int code)
    {
        if (code != SQLITE_OK) throw new IOException(sqlite3_errmsg(_database).utf8_to_string());
    }
}
