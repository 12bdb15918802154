using System.Net;
using System.Net.Sockets;
using System.Text;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Clients;

/// <summary>A connection that returns replies as they are on the wire, in RESP2 or RESP3, with '|' for line ends.</summary>
internal sealed class RawConnection : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly StreamReader _reader;

    public RawConnection(int port)
    {
        _socket.ReceiveTimeout = (int)RespClient.ReplyTimeout.TotalMilliseconds;
        _socket.Connect(IPAddress.Loopback, port);
        _reader = new StreamReader(new NetworkStream(_socket, ownsSocket: true), Encoding.Latin1);
    }

    public void Send(params IEnumerable<string[]> commands) => _socket.Send(Encoding.Latin1.GetBytes(Encode(commands)));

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
