using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Gives last_insert_rowid(), changes() and total_changes() the values of the stream that has a pooled connection now.</summary>
internal sealed unsafe class ChangeCounters
{
    private static readonly delegate* unmanaged<nint, long, void> SetRowid =
        (delegate* unmanaged<nint, long, void>)SqliteConnection.Export("sqlite3_set_last_insert_rowid");

    private readonly sqlite3 _db;
    private int _totalAtStart;
    private long _carriedTotal;
    private long? _carriedChanges;

    public ChangeCounters(sqlite3 db)
    {
        _db = db;
        Replace("changes", () => Changes);
        Replace("total_changes", () => _carriedTotal + Added);

        void Replace(string name, Func<long> read) =>
            sqlite3_create_function(db, name, 0, EntityFunctions.Innocuous, null, (context, _, _) => sqlite3_result_int64(context, read()));
    }

    private uint Added => unchecked((uint)(sqlite3_total_changes(_db) - _totalAtStart));

    private long Changes => _carriedChanges ?? sqlite3_changes(_db);

    public void Load(StreamState state)
    {
        SetRowid(_db.DangerousGetHandle(), state.Rowid);
        (_carriedChanges, _carriedTotal, _totalAtStart) = (state.Changes, state.TotalChanges, sqlite3_total_changes(_db));
    }

    /// <summary>Once a statement has set SQLite's own count, that is the stream's.</summary>
    public void Follow(bool setsCount)
    {
        if (setsCount || Added > 0) _carriedChanges = null;
    }

    public void Save(StreamState state) =>
        (state.Rowid, state.Changes, state.TotalChanges) = (sqlite3_last_insert_rowid(_db), Changes, _carriedTotal + Added);
}
