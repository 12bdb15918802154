using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit;

namespace Cluster.Scenarios.Clients;

/// <summary>A connection that returns replies as they are on the wire, in RESP2 or RESP3, with '|' for line ends.</summary>
internal sealed class RawConnection : IDisposable
{
    /// <summary>Exceeds all timeouts of a node.</summary>
    private const int ReplyTimeoutMs = 20_000;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly Stream _stream;
    private readonly StreamReader _reader;

    /// <param name="secure">Puts TLS around the connection.</param>
    public RawConnection(int port, Func<Stream, Stream>? secure = null)
    {
        _socket.ReceiveTimeout = ReplyTimeoutMs;
        _socket.Connect(IPAddress.Loopback, port);
        var plain = new NetworkStream(_socket, ownsSocket: true);
        _stream = secure is null ? plain : secure(plain);
        _reader = new StreamReader(_stream, Encoding.Latin1);
    }

    public void Send(params IEnumerable<string[]> commands) => _stream.Write(Encoding.Latin1.GetBytes(Encode(commands)));

    public static string Encode(IEnumerable<string[]> commands) => string.Concat(
        commands.Select(words => $"*{words.Length}\r\n" + string.Concat(words.Select(word => $"${word.Length}\r\n{word}\r\n"))));

    public void CloseOutput() => _socket.Shutdown(SocketShutdown.Send);

    public string Call(params string[] command)
    {
        Send(command);
        return Receive();
    }

    public string Receive()
    {
        string line = _reader.ReadLine() ?? throw new EndOfStreamException("the server closed the connection");
        if (!"$=*~%".Contains(line[0]) || line[1] == '-') return line;
        int count = int.Parse(line[1..]) * (line[0] == '%' ? 2 : 1);
        if (line[0] is not ('$' or '=')) return line + string.Concat(Enumerable.Range(0, count).Select(_ => "|" + Receive()));
        char[] value = new char[count + 2];
        if (_reader.ReadBlock(value) < value.Length) throw new EndOfStreamException("the server closed the connection in a reply");
        return $"{line}|{value.AsSpan(0, count)}";
    }

    /// <summary>The keys of a whole SCAN, sorted.</summary>
    public List<string> Scan(params string[] options)
    {
        var keys = new List<string>();
        string cursor = "0";
        do
        {
            string[] parts = Call(["SCAN", cursor, .. options]).Split('|');
            Assert.Equal("*2", parts[0]);
            cursor = parts[2];
            keys.AddRange(parts[4..].Where((_, i) => i % 2 == 1));
        }
        while (cursor != "0");
        keys.Sort(StringComparer.Ordinal);
        return keys;
    }

    public void Dispose()
    {
        _reader.Dispose();
        _socket.Dispose();
    }
}
