using System.Net;
using System.Net.Security;
using System.Net.Sockets;

namespace Cluster.Bench.Compare.Load;

/// <summary>A blocking socket, with or without TLS, and the bytes that were received but not yet consumed.</summary>
internal sealed class Connection : IDisposable
{
    /// <summary>A server that sends nothing for this long has failed.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>
    /// More than the TLS stream reads from the socket at once. So it keeps no whole record back, which a poll would not report.
    /// </summary>
    private const int FreeBytesMin = 64 << 10;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Stream _stream;
    private byte[] _input = new byte[2 * FreeBytesMin];
    private int _start;
    private int _end;

    public Connection(DnsEndPoint address, SslClientAuthenticationOptions? tls)
    {
        try
        {
            _socket.ReceiveTimeout = _socket.SendTimeout = (int)Patience.TotalMilliseconds;
            _socket.Connect(address.Host, address.Port);
            _stream = new NetworkStream(_socket);
            if (tls is null) return;
            var secure = new SslStream(_stream);
            secure.AuthenticateAsClient(tls);
            _stream = secure;
        }
        catch
        {
            _socket.Dispose();
            throw;
        }
    }

    public int Descriptor => (int)_socket.Handle;

    public ReadOnlySpan<byte> Input => _input.AsSpan(_start, _end - _start);

    public void Send(ReadOnlySpan<byte> bytes) => _stream.Write(bytes);

    public void Consume(int bytes) => _start += bytes;

    /// <summary>Waits until <see cref="Input"/> has grown.</summary>
    public void Receive()
    {
        Input.CopyTo(_input);
        (_start, _end) = (0, _end - _start);
        if (_input.Length - _end < FreeBytesMin) Array.Resize(ref _input, 2 * _input.Length);
        int count = _stream.Read(_input.AsSpan(_end));
        _end += count > 0 ? count : throw new IOException("the server closed the connection");
    }

    public void Dispose()
    {
        _stream.Dispose();
        _socket.Dispose();
    }
}
