using System.Security.Cryptography;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Keeps one request open at a node while this process has transactions in any database there. When the process dies, its operating system
/// closes that connection, and the node has all writers end them. Like a lane, it needs no thread of the runtime's pool. Any thread.
/// If that request breaks while the process lives, the next one has its name spared. The process also takes a new name, so that a notice
/// which still gets through ends no later transaction.
/// </summary>
internal sealed class Presence(Func<BlockingHandler> createHandler)
{
    /// <summary>Has the key of the name. Only its owner can end the transactions that the name has under other users.</summary>
    public const string KeyHeader = "Cluster-Presence";

    /// <summary>Has the keys of the names whose requests have broken lately, with commas between them.</summary>
    public const string SparesHeader = "Cluster-Spares";

    public const int SparesMax = 4;

    /// <summary>An open transaction sends a request far more often.</summary>
    private const int LingerMillis = 15_000;

    /// <summary>The node ends its reply after that time, and the call adds its grace.</summary>
    private const int HoldSeconds = 5;

    /// <summary>The pauses after a failure that may pass, and after any other.</summary>
    private const int RetryMillis = 250, RefusedMillis = 10_000;

    private static readonly TimeSpan StartPatience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private (Guid Key, Guid Name) _identity = NewIdentity();

    /// <summary>Of the database that was used last. The request needs the credentials and the route of any one.</summary>
    private volatile NodeClient? _nodes;
    private volatile TaskCompletionSource? _start;
    private long _neededUntil;
    private bool _isRunning;

    /// <summary>A name shows in the logs of proxies, and does not give its key away.</summary>
    public static Guid NameOf(Guid key) => new(SHA256.HashData(key.ToByteArray(bigEndian: true)).AsSpan(0, 16), bigEndian: true);

    /// <summary>Call for each request of a transaction. Returns the name of this process for it.</summary>
    public Guid Use(NodeClient nodes)
    {
        lock (_gate)
        {
            _nodes = nodes;
            _neededUntil = Environment.TickCount64 + LingerMillis;
            if (_isRunning) return _identity.Name;
            _isRunning = true;
            var start = _start = new(TaskCreationOptions.RunContinuationsAsynchronously);
            OwnThreads.Post(() => Run(start));
            return _identity.Name;
        }
    }

    /// <summary>Call before a transaction begins. A process that dies before its presence has left counts only as silent.</summary>
    public async Task AwaitStartAsync(Call call)
    {
        if (_start?.Task is not { IsCompleted: false } start) return;
        if (call.IsAsync) await start.WaitAsync(StartPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        else start.Wait(StartPatience);
    }

    private static (Guid Key, Guid Name) NewIdentity()
    {
        var key = Guid.NewGuid();
        return (key, NameOf(key));
    }

    private void Run(TaskCompletionSource start)
    {
        var connection = new LaneConnection(createHandler);
        List<Guid> broken = [];
        while (IdentityIfNeeded() is var (key, name))
        {
            var nodes = _nodes!;
            var request = new Request<bool>(HttpMethod.Get, $"/presence?client={name}&notice={Guid.NewGuid()}", _ => true)
            {
                Headers = [(KeyHeader, $"{key}"), (SparesHeader, string.Join(',', broken.TakeLast(SparesMax)))],
                OnSending = () => start.TrySetResult(),
            };
            try
            {
                var call = new Call(isAsync: false, HoldSeconds).Blocking(connection);
                nodes.SendAsync(request, call, CancellationToken.None).GetAwaiter().GetResult();
                broken.Clear();
            }
            catch (ClusterSqliteException error)
            {
                // The application's own requests meet the cause, and report it.
                start.TrySetResult();
                if (error.IsUnanswered)
                {
                    broken.Add(key);
                    lock (_gate) _identity = NewIdentity();
                }

                // The node's notice leaves in a second, so the first repetition does not wait.
                if (!error.IsUnanswered || broken.Count > 1) Pause(error.IsTransient ? RetryMillis : RefusedMillis, nodes);
            }
        }

        start.TrySetResult();
        connection.Http.Dispose();
    }

    /// <summary>It ends early when another database is used, whose credentials may be accepted.</summary>
    private void Pause(int millis, NodeClient failed)
    {
        long end = Environment.TickCount64 + millis;
        do Thread.Sleep(RetryMillis);
        while (_nodes == failed && Environment.TickCount64 < end);
    }

    private (Guid Key, Guid Name)? IdentityIfNeeded()
    {
        lock (_gate)
        {
            _isRunning = Environment.TickCount64 < _neededUntil;
            return _isRunning ? _identity : null;
        }
    }
}
