using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using ClusterConnections;

namespace Cluster.Sqlite.Client;

/// <summary>HTTP/1.1 on a socket that only blocks. One request at a time. Any thread may dispose it, which ends a wait.</summary>
internal sealed class BlockingConnection(Uri node) : IDisposable
{
    private const int BufferBytes = 16 << 10, LineBytesMax = 8 << 10, HeadersMax = 100;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);
    private Stream? _transport;
    private BufferedStream _stream = null!;
    private volatile bool _isClosed;

    public string Origin { get; } = OriginOf(node);

    public long OpenedAt { get; } = Environment.TickCount64;

    /// <summary>Between requests, anything from the node means that it is closing the connection.</summary>
    public bool IsQuiet => !_isClosed && !_socket.Poll(0, SelectMode.SelectRead);

    public static string OriginOf(Uri url) => url.GetLeftPart(UriPartial.Authority);

    public void Open(NodeTrust? trust, TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout);
        using var unblock = limit.Token.Register(Dispose);
        try
        {
            _socket.Connect(new DnsEndPoint(node.IdnHost, node.Port));
            _socket.NoDelay = true;
            _transport = new NetworkStream(_socket);
            if (node.Scheme == Uri.UriSchemeHttps)
            {
                var secure = new SslStream(_transport);
                _transport = secure;
                secure.AuthenticateAsClient(trust!.OptionsFor(node.IdnHost));
            }

            _stream = new(_transport, BufferBytes);
        }
        catch (Exception) when (limit.IsCancellationRequested)
        {
            throw new IOException($"no connection within {timeout.TotalSeconds} s");
        }
    }

    /// <summary>Returns when the reply's headers have arrived.</summary>
    /// <param name="giveBack">Called once the whole reply is read, if the connection can take another request.</param>
    public HttpResponseMessage Exchange(HttpRequestMessage request, Action<BlockingConnection> giveBack)
    {
        WriteHead(request);
        if (request.Headers.ExpectContinue == true)
        {
            _stream.Flush();
            var early = ReadHead(request, giveBack: null);
            if (early.StatusCode != HttpStatusCode.Continue) return early;
        }

        request.Content?.CopyTo(_stream, context: null, CancellationToken.None);
        _stream.Flush();
        while (true)
        {
            var response = ReadHead(request, giveBack);
            if (response.StatusCode >= HttpStatusCode.OK) return response;
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        _socket.Dispose();
        _transport?.Dispose();
    }

    private static IOException Malformed() => new("the reply is not HTTP");

    private static IOException Ended() => new("the connection has ended before the whole reply");

    private void WriteHead(HttpRequestMessage request)
    {
        string host = node.HostNameType == UriHostNameType.IPv6 ? node.Host : node.IdnHost;
        List<string> lines =
            [$"{request.Method} {request.RequestUri!.PathAndQuery} HTTP/1.1", $"Host: {host}{(node.IsDefaultPort ? "" : $":{node.Port}")}"];
        lines.AddRange(request.Headers.NonValidated.Select(header => $"{header.Key}: {header.Value}"));
        if (request.Content is { Headers: var headers })
        {
            lines.Add($"Content-Length: {headers.ContentLength}");
            if (headers.ContentType is { } type) lines.Add($"Content-Type: {type}");
        }

        _stream.Write(Encoding.ASCII.GetBytes(string.Join("\r\n", lines) + "\r\n\r\n"));
    }

    /// <param name="giveBack">Null if the connection ends with this reply.</param>
    private HttpResponseMessage ReadHead(HttpRequestMessage request, Action<BlockingConnection>? giveBack)
    {
        if (ReadLine().Split(' ') is not [("HTTP/1.1" or "HTTP/1.0") and var version, { Length: 3 } code, ..]
            || !int.TryParse(code, NumberStyles.None, CultureInfo.InvariantCulture, out int status))
        {
            throw Malformed();
        }

        var body = new Body(this);
        var response = new HttpResponseMessage((HttpStatusCode)status) { RequestMessage = request, Content = new StreamContent(body) };
        foreach (var (name, value) in ReadHeaders())
            if (!response.Headers.TryAddWithoutValidation(name, value)) response.Content.Headers.TryAddWithoutValidation(name, value);
        bool isEmpty = status is < 200 or 204 or 304;
        bool isChunked = !isEmpty && response.Headers.TransferEncodingChunked == true;
        bool staysOpen = version == "HTTP/1.1" && response.Headers.ConnectionClose != true;
        body.Begin(isEmpty || isChunked ? 0 : response.Content.Headers.ContentLength, isChunked, staysOpen ? giveBack : null);
        return response;
    }

    private List<(string Name, string Value)> ReadHeaders()
    {
        List<(string, string)> headers = [];
        while (ReadLine() is not "" and var line)
        {
            if (headers.Count == HeadersMax || line.Split(':', 2) is not [var name, var value]) throw Malformed();
            headers.Add((name, value.Trim()));
        }

        return headers;
    }

    private string ReadLine()
    {
        var line = new StringBuilder();
        for (int next; (next = _stream.ReadByte()) != '\n'; line.Append((char)next))
        {
            if (next < 0) throw Ended();
            if (line.Length == LineBytesMax) throw Malformed();
        }

        return line.ToString().TrimEnd('\r');
    }

    /// <summary>The body of one reply. It has the connection until its end is read, and closes it if it is disposed before that.</summary>
    private sealed class Body(BlockingConnection connection) : Stream
    {
        private Action<BlockingConnection>? _giveBack;
        private bool _isChunked;
        private bool _hasEnded;
        private bool _ownsConnection = true;

        /// <summary>The bytes that the body or its chunk still has. Null if it ends with the connection.</summary>
        private long? _left;

        public override bool CanRead => true;

        public override bool CanSeek => false;

        public override bool CanWrite => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public void Begin(long? length, bool isChunked, Action<BlockingConnection>? giveBack)
        {
            _left = length;
            _isChunked = isChunked;
            _giveBack = length is null ? null : giveBack;
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            if (_hasEnded || buffer.IsEmpty) return 0;
            if (_left == 0 && _isChunked) _left = ReadChunkLength();
            int count = _left == 0 ? 0 : connection._stream.Read(buffer[..(int)Math.Min(buffer.Length, _left ?? int.MaxValue)]);
            if (count == 0) return _left > 0 ? throw Ended() : End();
            _left -= count;
            if (_left == 0 && _isChunked && connection.ReadLine() != "") throw Malformed();
            return count;
        }

        public override void Flush() => throw new NotSupportedException();

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (Interlocked.Exchange(ref _ownsConnection, false)) connection.Dispose();
            base.Dispose(disposing);
        }

        private long ReadChunkLength()
        {
            string digits = connection.ReadLine().Split(';')[0];
            if (!uint.TryParse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out uint length)) throw Malformed();
            if (length == 0) connection.ReadHeaders();
            return length;
        }

        private int End()
        {
            _hasEnded = true;
            if (_giveBack is not null && Interlocked.Exchange(ref _ownsConnection, false)) _giveBack(connection);
            return 0;
        }
    }
}
