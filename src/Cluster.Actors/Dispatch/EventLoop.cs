using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Cluster.Platform;
using Cluster.Platform.Linux;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Dispatch;

/// <summary>
/// One thread that serves many sockets. A pass polls, runs the readers of the ready sockets, then the actors that they woke, then the
/// writers that those woke. A busy node thus answers a burst of commands or frames without waking any thread.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Work that was posted runs. The thread announces its sleep before it looks at the queues for the last time.
/// I2 One thread owns the loop. It can lose the loop only within a piece of work, and touches none of the owner's fields after that.
/// I3 Clients cannot hold up other work, however many they are. A pass polls all sockets, and gives clients a bounded time.
/// </remarks>
internal sealed class EventLoop : WorkLoop, IDisposable
{
    public const string ThreadName = "event-loop";

    /// <summary>Readers, actors and writers. What they post waits for the next poll.</summary>
    private const int GenerationsPerPass = 3;

    /// <summary>A piece of work that is older is watched, at this interval.</summary>
    internal static readonly TimeSpan LateAfter = TimeSpan.FromMilliseconds(20);

    /// <summary>After 1 ms of turns in one pass, the further ones run on other cores.</summary>
    private static readonly long TurnTicksMax = Stopwatch.Frequency / 1000;

    /// <summary>Clients get 2 ms of a generation. The others wait for the next.</summary>
    private static readonly long ClientTicksMax = Stopwatch.Frequency / 500;

    /// <summary>2 ms.</summary>
    private static readonly long DeferTicksMax = Stopwatch.Frequency / 500;

    private readonly IPoller _poller = CurrentPlatform.CreatePoller();
    private readonly ConcurrentDictionary<long, IPolledSocket> _sockets = new();
    private readonly ConcurrentQueue<(IThreadPoolWorkItem Work, Kind Kind)> _posted = new();
    private readonly StallWatch _watch = new();
    private long _lastKey = Epoll.WakeKey;
    private int _isAsleep;
    private int _mustRenew;
    private int _waitingTurns;
    private volatile bool _isStopping;
    private volatile bool _hasEnded;

    /// <summary>The number of the piece of work that runs, or 0. The thread that clears it owns the loop.</summary>
    private long _running;

    private long _runningSince;
    private volatile Func<(bool IsBlocked, long ProcessorTicks)>? _lookAtThread;

    /// <summary>The last piece of work for which a successor was started.</summary>
    private long _replaced;

    // The owner's fields.
    private readonly Queue<(IThreadPoolWorkItem Work, Kind Kind)> _urgent = new();
    private readonly Queue<IThreadPoolWorkItem> _clients = new();
    private readonly Queue<IThreadPoolWorkItem> _deferred = new();
    private long _deferredAt;
    private long _turnTicks;
    private long _pieces;

    /// <exception cref="IOException">The process has no file descriptors or threads left.</exception>
    public EventLoop()
    {
        if (TryStartThread()) return;
        _poller.Dispose();
        throw new IOException("no thread can be started");
    }

    private enum Kind
    {
        Client,
        Urgent,
        Turn,
        Deferred,
    }

    public override bool HasOtherWork => _clients.Count > 0 || !_posted.IsEmpty;

    internal override bool HasWaitingTurn => Volatile.Read(ref _waitingTurns) > 0;

    internal bool IsLate => Volatile.Read(ref _running) != 0 && Stopwatch.GetElapsedTime(Volatile.Read(ref _runningSince)) >= LateAfter;

    private bool HasReady => _urgent.Count + _clients.Count > 0;

    /// <summary>Returns the key for <see cref="Remove"/>.</summary>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    /// <exception cref="PlatformNotSupportedException">Only the Linux form polls a bare handle.</exception>
    public long Add(SafeHandle socket, IPolledSocket owner) => _poller is Epoll epoll
        ? Add(owner, key => epoll.Add(socket, key))
        : throw new PlatformNotSupportedException("only the Linux form polls a bare handle");

    /// <summary>On either form. The owner calls <see cref="Arm"/>, and <see cref="Remove"/> before it closes the socket.</summary>
    internal long Add(Socket socket, IPolledSocket owner) => Add(owner, key => _poller.Add(socket, key));

    /// <inheritdoc cref="IPoller.Arm"/>
    internal void Arm(long key, uint flags) => _poller.Arm(key, flags);

    private long Add(IPolledSocket owner, Action<long> register)
    {
        long key = Interlocked.Increment(ref _lastKey);
        _sockets[key] = owner;
        try
        {
            register(key);
            return key;
        }
        catch (IOException)
        {
            Remove(key);
            throw;
        }
    }

    public void Remove(long key)
    {
        _sockets.TryRemove(key, out _);
        _poller.Remove(key);
    }

    public override void Post(IThreadPoolWorkItem work) => Post(work, Kind.Client);

    public override void PostUrgent(IThreadPoolWorkItem work) => Post(work, Kind.Urgent);

    public override void PostTurn(IThreadPoolWorkItem turn)
    {
        Interlocked.Increment(ref _waitingTurns);
        Post(turn, Kind.Turn);
    }

    public override void Defer(IThreadPoolWorkItem work) => Post(work, Kind.Deferred);

    /// <summary>Any thread. A new thread takes over from a piece of work that holds the loop for long. The old one ends with it.</summary>
    public void ReplaceIfStuck()
    {
        long piece = Volatile.Read(ref _running);
        if (piece == 0 || !IsLate) return;
        lock (_watch)
        {
            if (piece != _replaced && _watch.IsStuck(piece, _lookAtThread!()) && TryStartThread(piece)) _replaced = piece;
        }
    }

    /// <summary>Any thread. The loop moves to a new thread, which frees what libraries keep for the old one.</summary>
    public void Renew()
    {
        Volatile.Write(ref _mustRenew, 1);
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
    }

    /// <summary>Work that is posted later runs in a pool.</summary>
    public void Dispose()
    {
        _isStopping = true;
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
    }

    /// <summary>Returns false at the process's limit of threads. The loop then keeps its owner.</summary>
    /// <param name="replaced">The piece of work from which the thread takes over, unless that ends first.</param>
    private bool TryStartThread(long replaced = 0)
    {
        try
        {
            new Thread(() => Run(replaced)) { IsBackground = true, Name = ThreadName }.UnsafeStart();
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }

    private bool TryClaim(long piece) => Interlocked.CompareExchange(ref _running, 0, piece) == piece;

    private void Post(IThreadPoolWorkItem work, Kind kind)
    {
        _posted.Enqueue((work, kind));
        if (Interlocked.Exchange(ref _isAsleep, 0) == 1) Wake();
        if (_hasEnded) PassToPool();
    }

    private void Run(long replaced)
    {
        if (replaced != 0 && !TryClaim(replaced)) return;
        (Current, _lookAtThread) = (this, CurrentPlatform.WatchThisThread());
        while (!_isStopping)
            if (!TryPass() || (Interlocked.Exchange(ref _mustRenew, 0) == 1 && TryStartThread())) return;

        Current = null;
        while (_urgent.TryDequeue(out var item)) _posted.Enqueue(item);
        while (_clients.TryDequeue(out var work) || _deferred.TryDequeue(out work)) _posted.Enqueue((work, Kind.Client));
        _hasEnded = true;
        Interlocked.MemoryBarrier();
        PassToPool();
        _poller.Dispose();
    }

    /// <summary>Returns false if this thread has lost the loop.</summary>
    private bool TryPass()
    {
        Poll();
        _turnTicks = 0;
        for (int generation = 0; generation < GenerationsPerPass; generation++)
        {
            TakePosted();
            if (generation == 0 && _deferred.Count > 0 && (!HasReady || Stopwatch.GetTimestamp() - _deferredAt > DeferTicksMax))
                while (_deferred.TryDequeue(out var work)) _urgent.Enqueue((work, Kind.Urgent));
            while (_urgent.TryDequeue(out var item))
                if (!(item.Kind == Kind.Turn ? TryRunTurn(item.Work) : TryRun(item.Work, Stopwatch.GetTimestamp()))) return false;
            if (_clients.Count > 0 && !TryRunClients()) return false;
        }

        return true;
    }

    private void TakePosted()
    {
        while (_posted.TryDequeue(out var item))
        {
            if (item.Kind == Kind.Deferred && _deferred.Count == 0) _deferredAt = Stopwatch.GetTimestamp();
            if (item.Kind is Kind.Urgent or Kind.Turn) _urgent.Enqueue(item);
            else (item.Kind == Kind.Client ? _clients : _deferred).Enqueue(item.Work);
        }
    }

    private bool TryRunClients()
    {
        long now = Stopwatch.GetTimestamp(), until = now + ClientTicksMax;
        while (_clients.TryDequeue(out var work))
        {
            if (!TryRun(work, now)) return false;
            if ((now = Stopwatch.GetTimestamp()) > until) break;
        }

        return true;
    }

    private bool TryRunTurn(IThreadPoolWorkItem turn)
    {
        Interlocked.Decrement(ref _waitingTurns);
        if (_turnTicks > TurnTicksMax)
        {
            NodePools.Shards.Post(turn);
            return true;
        }

        long start = Stopwatch.GetTimestamp();
        if (!TryRun(turn, start)) return false;
        _turnTicks += Stopwatch.GetTimestamp() - start;
        return true;
    }

    private bool TryRun(IThreadPoolWorkItem work, long now)
    {
        long piece = ++_pieces;
        _runningSince = now;
        Volatile.Write(ref _running, piece);
        Execute(work);
        return TryClaim(piece);
    }

    private void Poll()
    {
        bool waits = !HasReady && _deferred.Count == 0 && _posted.IsEmpty;
        if (waits) Interlocked.Exchange(ref _isAsleep, 1);
        int count = _poller.Poll(waits && _posted.IsEmpty && !_isStopping && Volatile.Read(ref _mustRenew) == 0);
        Volatile.Write(ref _isAsleep, 0);
        Deliver(count);
        // The kernel returns sockets in turn, so this many events include every socket that was ready.
        if (count < Epoll.EventsMax) return;
        for (int left = _sockets.Count; left > 0 && count == Epoll.EventsMax; left -= count) Deliver(count = _poller.Poll(waits: false));
    }

    private void Deliver(int count)
    {
        for (int i = 0; i < count; i++)
        {
            var (key, flags) = _poller[i];
            if (_sockets.TryGetValue(key, out var socket)) socket.OnEvent(flags);
        }
    }

    private void Wake()
    {
        try
        {
            _poller.Wake();
        }
        catch (Exception e) when (_hasEnded && e is ObjectDisposedException or SocketException)
        {
            // Something else woke the thread first, and it has closed the poller before or during this call.
        }
    }

    private void PassToPool()
    {
        while (_posted.TryDequeue(out var item)) NodePools.Shards.Post(item.Work);
    }
}
