using Cluster.Shards.PageLogs;
using Cluster.Shards.Threads;

namespace Cluster.Server.Sqlite;

/// <summary>The head of a page log as this node has it. It is read again only after it was outdated. Thread-safe.</summary>
internal sealed class LocalHead(DatabaseContext database)
{
    private readonly Lock _gate = new();
    private readonly PageLog _log = database.Log.Local;
    private volatile PageLogHead _current = PageLogHead.Empty;
    private long _requested;

    /// <summary>How often it was outdated, and that count from before the last read that succeeded.</summary>
    private long _changes, _changesRead = -1;

    public PageLogHead Current => _current;

    /// <summary>The generation that was last asked to release its lease.</summary>
    public long ReleaseRequested => Volatile.Read(ref _requested);

    public void Outdate() => Interlocked.Increment(ref _changes);

    public PageLogHead Refresh(CancellationToken cancellation)
    {
        lock (_gate)
        {
            long changes = Volatile.Read(ref _changes);
            if (changes == _changesRead) return _current;
            _current = BlockingCall.Run(() => _log.ReadHeadAsync(cancellation));
            Volatile.Write(ref _requested, BlockingCall.Run(() => _log.ReadReleaseRequestAsync(cancellation)));
            _changesRead = changes;
            return _current;
        }
    }
}
