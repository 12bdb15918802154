using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// One thread that serves many sockets. A pass polls, runs the readers of the ready sockets, then the actors that they woke, then the
/// writers that those woke. A busy node thus answers a burst of commands or frames without waking any thread.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Work that was posted runs. The thread announces its sleep before it looks at the queues for the last time.
/// I2 One thread owns the loop. It can lose the loop only within a piece of work, and touches none of the owner's fields after that.
/// </remarks>
public sealed class EventLoop : WorkLoop, IDisposable
{
    /// <summary>Readers, actors and writers. What they post waits for the next poll, so nothing starves the sockets.</summary>
    private const int GenerationsPerPass = 3;

    /// <summary>A shard's turn takes about 20 ms at most.</summary>
    private const long StuckMillis = 50;

    /// <summary>After 1 ms of turns in one pass, the further ones run on other cores.</summary>
    private static readonly long TurnTicksMax = Stopwatch.Frequency / 1000;

    /// <summary>2 ms.</summary>
    private static readonly long DeferTicksMax = Stopwatch.Frequency / 500;

    private readonly Epoll _epoll = new();
    private readonly ConcurrentDictionary<long, IPolledSocket> _sockets = new();
    private readonly ConcurrentQueue<(IThreadPoolWorkItem Work, Kind Kind)> _posted = new();
    private long _lastKey = Epoll.WakeKey;
    private int _isAsleep;
    private volatile bool _isStopping;
    private volatile bool _hasEnded;

    /// <summary>The number of the piece of work that runs, or 0. The thread that clears it owns the loop.</summary>
    private long _running;

    private long _runningSince;

    // The owner's fields.
    private readonly Queue<(IThreadPoolWorkItem Work, Kind Kind)> _ready = new();
    private readonly Queue<IThreadPoolWorkItem> _deferred = new();
    private long _deferredAt;
    private long _turnTicks;
    private long _pieces;

    public EventLoop() => StartThread();

    private enum Kind
    {
        Plain,
        Turn,
        Deferred,
    }

    /// <summary>Returns the key for <see cref="Remove"/>.</summary>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    public long Add(SafeHandle socket, IPolledSocket owner)
    {
        long key = Interlocked.Increment(ref _lastKey);
        _sockets[key] = owner;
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

    public void Remove(long key) => _sockets.TryRemove(key, out _);

    public override void Post(IThreadPoolWorkItem work) => Post(work, Kind.Plain);

    public override void PostTurn(IThreadPoolWorkItem turn) => Post(turn, Kind.Turn);

    public override void Defer(IThreadPoolWorkItem work) => Post(work, Kind.Deferred);

    /// <summary>Any thread. A new thread takes over from a piece of work that holds the loop for long. The old one ends with it.</summary>
    public void ReplaceIfStuck()
    {
        long piece = Volatile.Read(ref _running);
        if (piece == 0 || Environment.TickCount64 - Volatile.Read(ref _runningSince) < StuckMillis) return;
        try
        {
            // The new thread claims the loop itself, so the loop keeps an owner if no thread can be started.
            StartThread(replaced: piece);
        }
        catch (OutOfMemoryException)
        {
            // The process is at its limit of threads. The next call tries again.
        }
    }

    /// <summary>Work that is posted later runs on the thread pool.</summary>
    public void Dispose()
    {
        _isStopping = true;
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
    }

    private void StartThread(long replaced = 0) => new Thread(() =>
    {
        if (replaced == 0 || TryClaim(replaced)) Run();
    })
    { IsBackground = true, Name = "event-loop" }.UnsafeStart();

    private bool TryClaim(long piece) => Interlocked.CompareExchange(ref _running, 0, piece) == piece;

    private void Post(IThreadPoolWorkItem work, Kind kind)
    {
        _posted.Enqueue((work, kind));
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
        if (_hasEnded) PassToThreadPool();
    }

    private void Run()
    {
        Current = this;
        while (!_isStopping)
            if (!TryPass()) return;

        Current = null;
        while (_ready.TryDequeue(out var item)) _posted.Enqueue(item);
        while (_deferred.TryDequeue(out var work)) _posted.Enqueue((work, Kind.Plain));
        _hasEnded = true;
        Interlocked.MemoryBarrier();
        PassToThreadPool();
        _epoll.Dispose();
    }

    /// <summary>Returns false if this thread has lost the loop.</summary>
    private bool TryPass()
    {
        Poll();
        _turnTicks = 0;
        for (int generation = 0; generation < GenerationsPerPass; generation++)
        {
            TakePosted();
            if (generation == 0 && _deferred.Count > 0 && (_ready.Count == 0 || Stopwatch.GetTimestamp() - _deferredAt > DeferTicksMax))
                while (_deferred.TryDequeue(out var work)) _ready.Enqueue((work, Kind.Plain));
            while (_ready.TryDequeue(out var item))
                if (!(item.Kind == Kind.Turn ? TryRunTurn(item.Work) : TryRun(item.Work))) return false;
        }

        return true;
    }

    private void TakePosted()
    {
        while (_posted.TryDequeue(out var item))
        {
            if (item.Kind != Kind.Deferred)
            {
                _ready.Enqueue(item);
                continue;
            }

            if (_deferred.Count == 0) _deferredAt = Stopwatch.GetTimestamp();
            _deferred.Enqueue(item.Work);
        }
    }

    private bool TryRunTurn(IThreadPoolWorkItem turn)
    {
        if (_turnTicks > TurnTicksMax)
        {
            ThreadPool.UnsafeQueueUserWorkItem(turn, preferLocal: false);
            return true;
        }

        long start = Stopwatch.GetTimestamp();
        if (!TryRun(turn)) return false;
        _turnTicks += Stopwatch.GetTimestamp() - start;
        return true;
    }

    private bool TryRun(IThreadPoolWorkItem work)
    {
        long piece = ++_pieces;
        _runningSince = Environment.TickCount64;
        Volatile.Write(ref _running, piece);
        Execute(work);
        return TryClaim(piece);
    }

    private void Poll()
    {
        bool waits = _ready.Count + _deferred.Count == 0 && _posted.IsEmpty;
        if (waits) Interlocked.Exchange(ref _isAsleep, 1);
        int count = _epoll.Poll(waits && _posted.IsEmpty && !_isStopping);
        Volatile.Write(ref _isAsleep, 0);
        for (int i = 0; i < count; i++)
        {
            var (key, flags) = _epoll[i];
            if (_sockets.TryGetValue(key, out var socket)) socket.OnEvent(flags);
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
        while (_posted.TryDequeue(out var item)) ThreadPool.UnsafeQueueUserWorkItem(item.Work, preferLocal: false);
    }
}
