using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>Replaces changes() and total_changes() of a connection, so that they count only the statements of its present user.</summary>
internal sealed class ChangeCounts
{
    private readonly sqlite3 _db;
    private int _totalAtStart;
    private long _carriedTotal;
    private long? _carriedChanges;

    public ChangeCounts(sqlite3 db)
    {
        _db = db;
        Replace("changes", () => Changes);
        Replace("total_changes", () => Total);

        void Replace(string name, Func<long> read) =>
            sqlite3_create_function(db, name, 0, EntityFunctions.Innocuous, null, (context, _, _) => sqlite3_result_int64(context, read()));
    }

    public long Changes => _carriedChanges ?? sqlite3_changes(_db);

    public long Total => _carriedTotal + Added;

    private uint Added => unchecked((uint)(sqlite3_total_changes(_db) - _totalAtStart));

    public void Load(long changes, long total) =>
        (_carriedChanges, _carriedTotal, _totalAtStart) = (changes, total, sqlite3_total_changes(_db));

    /// <summary>Once a statement has set SQLite's own count, that is the user's.</summary>
    public void Follow(bool setsCount)
    {
        if (setsCount || Added > 0) _carriedChanges = null;
    }

    /// <summary>Keeps the count that a statement has left. SQL of our own would reset SQLite's, even an EXPLAIN of a write.</summary>
    public void EndStatement(bool setsCount)
    {
        Follow(setsCount);
        Load(Changes, Total);
    }
}
