using Cluster.Actors.PageLogs;
using Cluster.Sqlite.Capture;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>Numbers the committed states of a writer file, and names them for clients (docs/formats/sql-session.md). Thread-safe.</summary>
internal sealed class FileStates : IDisposable
{
    private readonly Lock _gate = new();
    private readonly PageLogHead _start;
    private readonly uint? _first;
    private SqliteConnection? _connection;

    /// <param name="start">The file has exactly the state of this head, and no application knows it yet.</param>
    public FileStates(string path, PageLogHead start)
    {
        (_start, _connection) = (start, SqliteConnection.OpenWal(path, TimeSpan.FromSeconds(1)));
        _first = Current;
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

    public bool IsNamed(uint state, string names) =>
        names.Split(' ').Any(name => name == Own(state) || (state == _first && name == InLog(_start.Position)));

    public void Dispose()
    {
        lock (_gate) Interlocked.Exchange(ref _connection, null)?.Dispose();
    }

    private string Own(uint state) => $"{_start.Nonce:x}.{state}";

    private string InLog(long txid) => $"{_start.ClearedIn}@{txid}";
}
