using Cluster.Actors.PageLogs;
using Cluster.Server.PageLogs;

namespace Cluster.Server.Sqlite;

/// <summary>The head of a page log as this node has it. Polling an idle shard costs no command. Thread-safe.</summary>
internal sealed class LocalHead(DatabaseContext database)
{
    /// <summary>A node without a running replica of the shard has to ask the leader.</summary>
    private const int RemotePollMillis = 100;

    private readonly Lock _gate = new();
    private readonly PageLog _log = database.Log.Local;
    private volatile PageLogHead _current = PageLogHead.Empty;
    private long _requested;
    private (int Shard, long Lsn) _seen = (0, -1);
    private long _readAt;
    private bool _isOutdated;

    public PageLogHead Current => _current;

    /// <summary>The generation that was last asked to release its lease.</summary>
    public long ReleaseRequested => Volatile.Read(ref _requested);

    /// <summary>The next refresh reads the head in any case.</summary>
    public void Outdate() => Volatile.Write(ref _isOutdated, true);

    public PageLogHead Refresh(CancellationToken cancellation)
    {
        lock (_gate)
        {
            var shard = database.Shard;
            var now = (shard.Shard, shard.CommitLsn);
            if (Interlocked.Exchange(ref _isOutdated, false)) (_seen, _readAt) = ((0, -1), 0);
            if (shard.IsRunning ? now == _seen : Environment.TickCount64 - _readAt < RemotePollMillis) return _current;
            _current = _log.ReadHeadAsync(cancellation).Await();
            Volatile.Write(ref _requested, _log.ReadReleaseRequestAsync(cancellation).Await());
            (_seen, _readAt) = (now, Environment.TickCount64);
            return _current;
        }
    }
}
