using Cluster.Server.Settings;
using Cluster.Sqlite.Capture;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// Stands in for a client's open reader: an unfinished statement that keeps its connection's read transaction. SQLite then treats the
/// other statements as it does on a file (docs/design/sql-provider.md). One thread at a time.
/// Invariant: <see cref="State"/> is never newer than what the client has read, unless its own commits alone have led there.
/// </summary>
internal sealed unsafe class ReaderSnapshot(SqlConnection connection, sqlite3 db)
{
    /// <summary>SQLITE_TXN_WRITE.</summary>
    private const int WriteTransaction = 2;

    private static readonly delegate* unmanaged<nint, byte*, int> TransactionState =
        (delegate* unmanaged<nint, byte*, int>)SqliteConnection.Export("sqlite3_txn_state");

    private sqlite3_stmt? _held;
    private long _deadline;
    private string _schema = "main";

    public uint? State { get; set; }

    public bool IsHeld => _held is not null;

    public bool IsOverdue => SqlLimits.IsPast(_deadline) && connection.IsAutocommit;

    /// <summary>The connection has a read transaction on the database, for whichever reason.</summary>
    public bool IsReading => StateOf("main"u8) > 0;

    /// <summary>The connection has the database's write lock.</summary>
    public bool IsWriting => StateOf("main"u8) == WriteTransaction;

    public bool IsReadingTemporary => StateOf("temp"u8) > 0;

    /// <summary>False, and without effect, if the file has left the state of that name.</summary>
    /// <param name="name">Null or empty if the client has read none yet. The first statement that reads the database then sets it.</param>
    public bool TryHold(string? name, FileStates states, TimeSpan limit)
    {
        bool wasReading = IsReading;
        _schema = name is "" || (name is null && connection.HasUsedTemporary) ? "temp" : "main";
        (_held, _deadline) = (connection.BeginReading(_schema), SqlLimits.After(limit));
        if (wasReading || name is null or "") return true;
        if (states.Current is { } now && states.IsNamed(now, name)) State = now;
        else Release();
        return IsHeld;
    }

    /// <summary>For what SQLite refuses while a statement is unfinished. The snapshot stays.</summary>
    public void Suspend(Action work)
    {
        bool wasHeld = IsHeld, begins = wasHeld && connection.IsAutocommit;
        if (begins) connection.Ask("BEGIN");
        Release();
        work();
        if (wasHeld) _held = connection.BeginReading(_schema);
        if (begins) connection.Ask("COMMIT");
    }

    public void Release() => Interlocked.Exchange(ref _held, null)?.Dispose();

    private int StateOf(ReadOnlySpan<byte> schema)
    {
        fixed (byte* name = schema) return TransactionState(db.DangerousGetHandle(), name);
    }
}
