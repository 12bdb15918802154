using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Gives last_insert_rowid(), changes() and total_changes() the values of the stream that has a pooled connection now.</summary>
internal sealed unsafe class ChangeCounters(sqlite3 db)
{
    private static readonly delegate* unmanaged<nint, long, void> SetRowid =
        (delegate* unmanaged<nint, long, void>)SqliteConnection.Export("sqlite3_set_last_insert_rowid");

    private readonly ChangeCounts _counts = new(db);

    public void Load(StreamState state)
    {
        SetRowid(db.DangerousGetHandle(), state.Rowid);
        _counts.Load(state.Changes, state.TotalChanges);
    }

    /// <inheritdoc cref="ChangeCounts.Follow"/>
    public void Follow(bool setsCount) => _counts.Follow(setsCount);

    /// <inheritdoc cref="ChangeCounts.EndStatement"/>
    public void EndStatement(bool setsCount) => _counts.EndStatement(setsCount);

    public void Save(StreamState state) =>
        (state.Rowid, state.Changes, state.TotalChanges) = (sqlite3_last_insert_rowid(db), _counts.Changes, _counts.Total);
}
