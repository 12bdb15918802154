using System.IO.Pipelines;
using System.Net.Security;
using System.Net.Sockets;
using Cluster.Actors.Dispatch;
using Cluster.Actors.Remoting;

namespace Cluster.Server.Hosting.Network.Loops;

/// <summary>A client's socket on an <see cref="EventLoop"/>, with or without TLS.</summary>
internal sealed class LoopConnection : IDuplexPipe, IDisposable
{
    /// <summary>Closing a socket with unread input resets it, and the client may lose its last replies. This much is read first.</summary>
    private const int DrainBytesMax = 1 << 20;

    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(10);

    /// <summary>An idle client holds no buffer.</summary>
    private static readonly StreamPipeReaderOptions TlsReads =
        new(bufferSize: SocketInput.BufferBytes, leaveOpen: true, useZeroByteReads: true);

    private readonly Socket _socket;
    private readonly LoopStream _stream;
    private IDisposable? _tls;
    private int _isClosed;

    /// <exception cref="SocketException">The client has gone already.</exception>
    /// <exception cref="IOException">The kernel has no room for the socket.</exception>
    public LoopConnection(Socket socket, EventLoop loop)
    {
        socket.NoDelay = true;
        (_socket, Loop, _stream) = (socket, loop, new LoopStream(socket, loop, isClient: true));
        (Input, Output) = (new SocketInput(_stream), new SocketOutput(_stream));
    }

    public EventLoop Loop { get; }

    public PipeReader Input { get; private set; }

    public PipeWriter Output { get; private set; }

    /// <summary>Before the first read or write. The handshake stays off the loop.</summary>
    public async Task EncryptAsync(SslStreamCertificateContext certificate, CancellationToken cancellation)
    {
        using var timeout = new Deadline(HandshakeTimeout, cancellation);
        var tls = new SslStream(_stream, leaveInnerStreamOpen: true);
        (_tls, Input, Output) = (tls, PipeReader.Create(tls, TlsReads), new SocketOutput(tls));
        await tls.AuthenticateAsServerAsync(new() { ServerCertificateContext = certificate }, timeout.Token).ConfigureAwait(false);
        _stream.StaysOnLoop = true;
    }

    public void ProbeWhenSilent(TimeSpan silence) => KeepAlive.Enable(_socket, silence);

    /// <summary>Any thread. Resets the connection, which ends its reads and flushes.</summary>
    public void Abort()
    {
        if (Interlocked.Exchange(ref _isClosed, 1) == 0) _stream.Abort();
    }

    /// <summary>Only after the reader and the writer have ended.</summary>
    public void Dispose()
    {
        Input.Complete();
        Output.Complete();
        _tls?.Dispose();
        if (Interlocked.Exchange(ref _isClosed, 1) == 1) return;
        Span<byte> unread = stackalloc byte[16 << 10];
        for (int left = DrainBytesMax; left > 0 && _socket.Receive(unread, SocketFlags.None, out _) is > 0 and var bytes;) left -= bytes;
        _stream.Dispose();
    }
}
