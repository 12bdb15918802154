using System.Net.Sockets;
using Cluster.Platform.Linux;

namespace Cluster.Platform.Portable;

/// <summary>
/// Polls with <see cref="Socket"/>'s Select, which needs no thread of the application's pool. A byte to itself ends a wait.
/// Invariants:
/// I1 An event disarms its direction, so a socket whose owner is busy does not keep the thread awake.
/// I2 A removed socket is in no running Select. .NET would close it with a reset, and the peer could lose its last replies.
/// I3 While the poller counts as woken, a byte waits or is being sent. All further wakers rely on that one.
/// </summary>
internal sealed class SelectPoller : IPoller
{
    private readonly SocketPair _wake = SocketPair.Open();
    private readonly object _gate = new();
    private readonly Dictionary<long, Entry> _byKey = [];
    private readonly Dictionary<Socket, Entry> _bySocket = [];

    /// <summary>Counts the beginnings and ends of Selects, so it is odd during one.</summary>
    private long _phase;

    private int _isWoken;

    // The polling thread's fields.
    private readonly List<Socket> _reads = [], _writes = [], _errors = [];
    private readonly List<(long Key, uint Flags)> _events = [];

    public (long Key, uint Flags) this[int index] => _events[index];

    private bool IsSelecting => _phase % 2 == 1;

    public void Add(Socket socket, long key)
    {
        lock (_gate) _byKey[key] = _bySocket[socket] = new Entry(socket, key);
        Arm(key, Epoll.Readable | Epoll.Writable | Epoll.Exceptional);
    }

    public void Arm(long key, uint flags)
    {
        lock (_gate)
        {
            if (!_byKey.TryGetValue(key, out var entry) || (entry.Armed & flags) == flags) return;
            entry.Armed |= flags;
            if (IsSelecting) Wake();
        }
    }

    public void Remove(long key)
    {
        lock (_gate)
        {
            // A second caller waits too, because it is about to close the socket as well.
            if (_byKey.Remove(key, out var entry)) _bySocket.Remove(entry.Socket);
            if (!IsSelecting) return;
            Wake();
            for (long phase = _phase; phase == _phase;) Monitor.Wait(_gate);
        }
    }

    public int Poll(bool waits)
    {
        Begin();
        try
        {
            Socket.Select(_reads, _writes, _errors, waits ? -1 : 0);
        }
        catch (Exception e) when (e is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.Interrupted })
        {
            // A socket was closed before its removal, and the next poll leaves it out. Or a signal has ended macOS's select.
            Clear();
        }

        lock (_gate)
        {
            _phase++;
            Monitor.PulseAll(_gate);
            if (_reads.Remove(_wake.Reader))
            {
                _wake.Reader.Receive(stackalloc byte[1], SocketFlags.None, out _);
                Interlocked.Exchange(ref _isWoken, 0);
            }

            Report(_reads, Epoll.Readable);
            Report(_writes, Epoll.Writable);
            Report(_errors, Epoll.Exceptional);
            return _events.Count;
        }
    }

    public void Wake()
    {
        if (Interlocked.Exchange(ref _isWoken, 1) == 1) return;

        // I3. The system may refuse a send while the last waker is still inside its own, or while it is short of buffers.
        for (SpinWait backoff = default; _wake.Writer.Send("!"u8, SocketFlags.None, out var error) == 0; backoff.SpinOnce())
        {
            if (error is SocketError.WouldBlock or SocketError.NoBufferSpaceAvailable) continue;
            Volatile.Write(ref _isWoken, 0);
            throw new SocketException((int)error);
        }
    }

    public void Dispose() => _wake.Dispose();

    private void Begin()
    {
        Clear();
        _reads.Add(_wake.Reader);
        lock (_gate)
        {
            _phase++;
            foreach (var (socket, entry) in _bySocket)
            {
                if (socket.SafeHandle.IsClosed) continue;
                if ((entry.Armed & Epoll.Readable) != 0) _reads.Add(socket);
                if ((entry.Armed & Epoll.Writable) == 0) continue;
                _writes.Add(socket);

                // Windows reports a failed connect only here.
                if ((entry.Armed & Epoll.Exceptional) != 0) _errors.Add(socket);
            }
        }
    }

    private void Clear()
    {
        _reads.Clear();
        _writes.Clear();
        _errors.Clear();
        _events.Clear();
    }

    private void Report(List<Socket> ready, uint flags)
    {
        foreach (var socket in ready)
        {
            if (!_bySocket.TryGetValue(socket, out var entry)) continue;
            entry.Armed &= ~flags;
            _events.Add((entry.Key, flags));
        }
    }

    private sealed record Entry(Socket Socket, long Key)
    {
        public uint Armed { get; set; }
    }
}
