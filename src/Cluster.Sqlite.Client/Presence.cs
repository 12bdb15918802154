namespace Cluster.Sqlite.Client;

/// <summary>
/// Keeps one request open at a node while this process has transactions. When the process dies, its operating system closes that
/// connection, and the node has the writer end them. Like a lane, it needs the runtime's pool only to connect. Any thread.
/// If that request breaks while the process lives, it abandons the node's notice. It also takes a new name, so that a notice which still
/// gets through ends no later transaction.
/// </summary>
internal sealed class Presence(RemoteDatabase database, NodeClient nodes)
{
    /// <summary>Each takes a thread and a connection. A process with a database for each tenant would use up those of a node.</summary>
    private const int RunningMax = 32;

    /// <summary>An open transaction sends a request far more often.</summary>
    private const int LingerMillis = 15_000;

    /// <summary>The node ends its reply after that time, and the call adds its grace.</summary>
    private const int HoldSeconds = 5;

    /// <summary>The pauses after a failure that may pass, and after any other.</summary>
    private const int RetryMillis = 250, RefusedMillis = 10_000;

    private static readonly SemaphoreSlim Places = new(RunningMax);

    private readonly Lock _gate = new();
    private Guid _name = Guid.NewGuid();
    private long _neededUntil;
    private bool _isRunning;

    /// <summary>Call for each request of a transaction. Returns the name of this process for it.</summary>
    public Guid Use()
    {
        lock (_gate)
        {
            _neededUntil = Environment.TickCount64 + LingerMillis;
            if (_isRunning || !Places.Wait(0)) return _name;
            _isRunning = true;
            OwnThreads.Post(Run);
            return _name;
        }
    }

    private void Run()
    {
        var connection = Connect();
        while (NameIfNeeded() is { } name)
        {
            var notice = Guid.NewGuid();
            var request = new Request<bool>(HttpMethod.Get, $"/presence?client={name}&notice={notice}", _ => true);
            try
            {
                var call = new Call(isAsync: false, HoldSeconds).Blocking(connection);
                nodes.SendAsync(request, call, CancellationToken.None).GetAwaiter().GetResult();
            }
            catch (ClusterSqliteException error)
            {
                // The application's own requests meet the cause, and report it.
                if (error.IsUnanswered) Deny(notice);
                Thread.Sleep(error.IsTransient ? RetryMillis : RefusedMillis);
            }
        }

        connection.Http.Dispose();
        Places.Release();
    }

    private Guid? NameIfNeeded()
    {
        lock (_gate)
        {
            _isRunning = Environment.TickCount64 < _neededUntil;
            return _isRunning ? _name : null;
        }
    }

    private void Deny(Guid notice)
    {
        lock (_gate) _name = Guid.NewGuid();
        StreamRelease.OfRequest(database, notice);
    }

    private LaneConnection Connect()
    {
        var connection = new LaneConnection(nodes.NewHandler);
        connection.Lend(shortcut: null);
        return connection;
    }
}
