using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Cluster.Actors.Dispatch;
using Cluster.Platform.Linux;
using Cluster.Shards.Threads;

namespace Cluster.Actors.Remoting;

/// <summary>
/// A socket that an <see cref="EventLoop"/> polls. It allows one reader and one writer, and fails as a <see cref="NetworkStream"/> does.
/// Only a thread of its own may use the blocking methods.
/// Invariant: while the socket may hold input or its end, the read signal is set or an edge is still to come.
/// </summary>
internal sealed class LoopStream : Stream, IPolledSocket
{
    private readonly Socket _socket;
    private readonly EventLoop _loop;
    private readonly AsyncSignal _readable;
    private readonly AsyncSignal _writable;
    private readonly bool _isClient;
    private readonly long _key;
    private volatile bool _isExceptional;
    private volatile bool _isClosed;

    /// <summary>Takes over a connected or connecting socket. Its own asynchronous methods would add a second poller.</summary>
    /// <param name="isClient">False for another node, whose work passes that of the clients.</param>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    public LoopStream(Socket socket, EventLoop loop, bool isClient = false)
    {
        (_socket, _loop, _isClient) = (socket, loop, isClient);
        (_readable, _writable) = (new AsyncSignal(loop, isUrgent: !isClient), new AsyncSignal(isClient ? null : loop, isUrgent: true));
        socket.Blocking = false;
        _key = loop.Add(socket, this);
    }

    /// <summary>A read that had to wait continues on the loop, and not in a pool. A TLS handshake is too slow for that.</summary>
    public bool StaysOnLoop { get; set; }

    /// <summary>For a reader that calls <see cref="TryReceive"/> itself, once after each wait.</summary>
    public AsyncSignal Readable => _readable;

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Begins to connect the socket and takes it over.</summary>
    public static LoopStream Dial(Socket socket, EndPoint peer, EventLoop loop)
    {
        socket.Blocking = false;
        try
        {
            socket.Connect(peer);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            // WhenConnectedAsync has the result.
        }

        return new LoopStream(socket, loop);
    }

    /// <summary>The outcome of <see cref="Dial"/>.</summary>
    public async Task<SocketError> WhenConnectedAsync()
    {
        await _writable.WaitAsync().ConfigureAwait(false);
        try
        {
            return (SocketError)(int)_socket.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.Error)!;
        }
        catch (ObjectDisposedException)
        {
            return SocketError.OperationAborted;
        }
    }

    public void OnEvent(uint flags)
    {
        if ((flags & Epoll.Exceptional) != 0) _isExceptional = true;
        if ((flags & (Epoll.Readable | Epoll.Exceptional)) != 0) _readable.Set();
        if ((flags & (Epoll.Writable | Epoll.Exceptional)) != 0) _writable.Set();
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var wake = cancellationToken.UnsafeRegister(static signal => ((AsyncSignal)signal!).Set(), _readable);
        while (true)
        {
            await _readable.WaitAsync().ConfigureAwait(false);
            if (!StaysOnLoop) await WorkLoop.LeaveAsync();
            // SslStream reads zero bytes to wait for input.
            if (buffer.IsEmpty || cancellationToken.IsCancellationRequested)
            {
                _readable.Set();
                cancellationToken.ThrowIfCancellationRequested();
                return 0;
            }

            if (!TryReceive(buffer.Span, out int count)) continue;
            // TLS may read on and on without returning to its caller.
            if (_isClient) await WorkLoop.SpendAsync(count);
            return count;
        }
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (!(buffer = buffer[Send(buffer.Span)..]).IsEmpty)
        {
            using var wake = cancellationToken.UnsafeRegister(static signal => ((AsyncSignal)signal!).Set(), _writable);
            _loop.Arm(_key, Epoll.Writable);
            await _writable.WaitAsync().ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) =>
        Begin(() => ReadAsync(buffer, offset, count)).GetAwaiter().GetResult();

    public override void Write(byte[] buffer, int offset, int count) =>
        Begin(() => WriteAsync(buffer, offset, count)).GetAwaiter().GetResult();

    public override void Flush()
    {
        // Nothing is buffered.
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    /// <summary>Any thread. Disposes it with a reset.</summary>
    public void Abort()
    {
        _loop.Remove(_key);
        _socket.Close(timeout: 0);
        Dispose();
    }

    /// <summary>Any thread. A read or write that waits fails.</summary>
    protected override void Dispose(bool disposing)
    {
        _isClosed = true;
        _loop.Remove(_key);
        try
        {
            // The peer sees an orderly end even if a call of another thread makes the close abortive.
            _socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It was never connected, or has ended already.
        }

        _socket.Dispose();
        OnEvent(Epoll.Exceptional);
        base.Dispose(disposing);
    }

    /// <summary>Returns false if nothing has arrived. A count of 0 is the end of the input.</summary>
    public bool TryReceive(Span<byte> buffer, out int count)
    {
        bool mayHoldMore = true;
        try
        {
            count = _socket.Receive(buffer, SocketFlags.None, out var error);
            ObjectDisposedException.ThrowIf(_isClosed, this);
            mayHoldMore = error != SocketError.WouldBlock && (count == 0 || count == buffer.Length || _isExceptional);
            return error == SocketError.Success || (error == SocketError.WouldBlock ? false : throw Failure(error));
        }
        finally
        {
            if (mayHoldMore) _readable.Set();
            else _loop.Arm(_key, Epoll.Readable);
        }
    }

    /// <summary>In a scope, so that the task does not need the runtime's pool to end.</summary>
    private static T Begin<T>(Func<T> operation)
        where T : Task
    {
        T? task = null;
        AwaitScope.Run(_ => task = operation(), null);
        return task!;
    }

    private static IOException Failure(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new IOException(cause.Message, cause);
    }

    private int Send(ReadOnlySpan<byte> bytes)
    {
        int count = _socket.Send(bytes, SocketFlags.None, out var error);
        return error is SocketError.Success or SocketError.WouldBlock ? count : throw Failure(error);
    }
}
