using System.IO.Pipelines;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Microsoft.AspNetCore.Connections;

namespace Cluster.Node.Hosting;

/// <summary>A client's socket on an <see cref="EventLoop"/>, as Kestrel sees it. The loop is its feature <see cref="WorkLoop"/>.</summary>
internal sealed class LoopConnection : DefaultConnectionContext, IDuplexPipe, IPolledSocket
{
    /// <summary>Closing a socket with unread input resets it, and the client may lose its last replies. This much is read first.</summary>
    private const int DrainBytesMax = 1 << 20;

    private readonly Socket _socket;
    private readonly EventLoop _loop;
    private readonly SocketInput _input;
    private readonly SocketOutput _output;
    private readonly long _key;
    private int _isClosed;

    /// <exception cref="SocketException">The client has gone already.</exception>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    public LoopConnection(Socket socket, EventLoop loop)
    {
        (_socket, _loop) = (socket, loop);
        (socket.NoDelay, socket.Blocking) = (true, false);
        (LocalEndPoint, RemoteEndPoint) = (socket.LocalEndPoint, socket.RemoteEndPoint);
        (_input, _output) = (new SocketInput(socket.SafeHandle, loop), new SocketOutput(socket.SafeHandle, loop));
        Transport = this;
        Features.Set<WorkLoop>(loop);
        _key = loop.Add(socket.SafeHandle, this);
    }

    public PipeReader Input => _input;

    public PipeWriter Output => _output;

    public void OnEvent(uint flags)
    {
        _input.OnEvent(flags);
        _output.OnEvent(flags);
    }

    /// <summary>Any thread. Resets the connection. Its reader sees the end of the input, and its writer a closed pipe.</summary>
    public override void Abort(ConnectionAbortedException abortReason)
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 1) return;
        _loop.Remove(_key);
        _socket.Close(timeout: 0);
        OnEvent(Epoll.Exceptional);
    }

    /// <summary>Only after the reader and the writer have ended.</summary>
    public override ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 1) return base.DisposeAsync();
        _loop.Remove(_key);
        _output.Complete();
        Span<byte> unread = stackalloc byte[16 << 10];
        for (int left = DrainBytesMax; left > 0 && _socket.Receive(unread, SocketFlags.None, out _) is > 0 and var bytes;) left -= bytes;
        _socket.Dispose();
        return base.DisposeAsync();
    }
}
