using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using Cluster.Actors.Dispatch;

namespace Cluster.Node.Hosting;

/// <summary>
/// One thread that serves many client sockets. A pass polls, runs the readers of the ready sockets, then the turn of a shard that they
/// woke, then the writers that the turn woke. A busy node thus answers a burst of small commands without waking any thread.
/// Invariant: work that was posted runs. The thread announces its sleep before it looks at the queue for the last time.
/// </summary>
internal sealed class EventLoop : WorkLoop, IDisposable
{
    /// <summary>Readers, a shard and writers. What they post waits for the next poll, so nothing starves the sockets.</summary>
    private const int GenerationsPerPass = 3;

    private readonly Epoll _epoll = new();
    private readonly ConcurrentDictionary<long, LoopConnection> _connections = new();
    private readonly ConcurrentQueue<IThreadPoolWorkItem> _posted = new();
    private readonly Queue<IThreadPoolWorkItem> _ready = new();
    private readonly Thread _thread;
    private long _lastKey = Epoll.WakeKey;
    private int _isAsleep;
    private bool _hasAdopted;
    private volatile bool _isStopping;
    private volatile bool _hasEnded;

    public EventLoop()
    {
        _thread = new Thread(Run) { IsBackground = true, Name = "clients" };
        _thread.UnsafeStart();
    }

    /// <summary>Returns the key for <see cref="Remove"/>.</summary>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    public long Add(SafeHandle socket, LoopConnection connection)
    {
        long key = Interlocked.Increment(ref _lastKey);
        _connections[key] = connection;
        try
        {
            _epoll.Add(socket, key);
            return key;
        }
        catch (IOException)
        {
            Remove(key);
            throw;
        }
    }

    public void Remove(long key) => _connections.TryRemove(key, out _);

    public override void Post(IThreadPoolWorkItem work)
    {
        if (Current == this)
        {
            _ready.Enqueue(work);
            return;
        }

        _posted.Enqueue(work);
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
        if (_hasEnded) PassToThreadPool();
    }

    public override bool TryAdopt(IThreadPoolWorkItem turn)
    {
        if (_hasAdopted) return false;
        _ready.Enqueue(turn);
        return _hasAdopted = true;
    }

    /// <summary>Work that is posted later runs on the thread pool.</summary>
    public void Dispose()
    {
        _isStopping = true;
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
    }

    private void Run()
    {
        Current = this;
        while (!_isStopping)
        {
            Poll();
            _hasAdopted = false;
            for (int generation = 0; generation < GenerationsPerPass; generation++)
            {
                while (_posted.TryDequeue(out var work)) _ready.Enqueue(work);
                for (int count = _ready.Count; count > 0; count--) Execute(_ready.Dequeue());
            }
        }

        Current = null;
        while (_ready.TryDequeue(out var work)) _posted.Enqueue(work);
        _hasEnded = true;
        Interlocked.MemoryBarrier();
        PassToThreadPool();
        _epoll.Dispose();
    }

    private void Poll()
    {
        bool waits = _ready.Count == 0;
        if (waits) Interlocked.Exchange(ref _isAsleep, 1);
        int count = _epoll.Poll(waits && _posted.IsEmpty && !_isStopping);
        Volatile.Write(ref _isAsleep, 0);
        for (int i = 0; i < count; i++)
        {
            var (key, flags) = _epoll[i];
            if (_connections.TryGetValue(key, out var connection)) connection.OnEvent(flags);
        }
    }

    private void Wake()
    {
        try
        {
            _epoll.Wake();
        }
        catch (ObjectDisposedException) when (_hasEnded)
        {
            // Something else woke the thread first, and it has ended.
        }
    }

    private void PassToThreadPool()
    {
        while (_posted.TryDequeue(out var work)) ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
    }
}
