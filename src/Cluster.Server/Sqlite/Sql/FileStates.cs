using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Capture;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Numbers the committed states of a writer file, and names them for clients (docs/formats/sql-session.md). Thread-safe.</summary>
internal sealed class FileStates : IDisposable
{
    private readonly Lock _gate = new();
    private readonly PageLogHead _start;
    private readonly uint? _first;
    private volatile Synced _synced;
    private SqliteConnection? _connection;

    /// <param name="start">The file has exactly the state of this head, and no SQL has run on it yet.</param>
    public FileStates(string path, PageLogHead start)
    {
        (_start, _connection) = (start, SqliteConnection.OpenWal(path, TimeSpan.FromSeconds(1)));
        _first = Current;
        _synced = new(_first, start.Position);
    }

    /// <summary>Null after the lease.</summary>
    public uint? Current
    {
        get
        {
            lock (_gate) return _connection is null ? null : new WalIndexMemory(_connection.File).Commits;
        }
    }

    /// <param name="txid">Of a sync that has the state. If nothing has followed that state, the next writer knows it by this.</param>
    public string NameOf(uint state, long? txid) => txid is { } synced && state == Current ? $"{Own(state)} {InLog(synced)}" : Own(state);

    /// <summary>The name for whoever has read that position of the log, or a later one.</summary>
    public static string NameOf(PageLogHead head) => InLog(head, head.Position);

    /// <summary>Call before the sync is acknowledged.</summary>
    /// <param name="state">From before the sync, so the position has all of it.</param>
    public void NoteSync(uint state, long txid)
    {
        if (_synced.State != state || _synced.Txid != txid) _synced = new(state, txid);
    }

    public bool IsNamed(uint state, string names)
    {
        var synced = _synced;
        return names.Split(' ').Any(name =>
            name == Own(state) || (state == synced.State && name == InLog(synced.Txid)) || (state == _first && name == NameOf(_start)));
    }

    public void Dispose()
    {
        lock (_gate) Interlocked.Exchange(ref _connection, null)?.Dispose();
    }

    private static string InLog(PageLogHead head, long txid) => $"{head.ClearedIn}@{txid}";

    private string Own(uint state) => $"{_start.Nonce:x}.{state}";

    private string InLog(long txid) => InLog(_start, txid);

    private sealed record Synced(uint? State, long Txid);
}
