using System.Globalization;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using ClusterConnections;

namespace Cluster.Node.Verbs.Administration;

/// <summary>A verb's connection to a client port, from <see cref="AdminClient"/>. Its calls block.</summary>
internal sealed class RespChannel : IDisposable
{
    public const int PatienceMillis = 60_000;

    private readonly Stream _stream;
    private readonly BufferedStream _output;

    public RespChannel(Stream stream)
    {
        stream.ReadTimeout = stream.WriteTimeout = PatienceMillis;
        (_stream, Input, _output) = (stream, new(stream), new(stream, ByteSource.BufferBytes));
    }

    public ByteSource Input { get; }

    /// <summary>Whether the client port has TLS. A node's socket stands only for a port that has.</summary>
    public bool HasTls => _stream is SslStream or NetworkStream { Socket.AddressFamily: AddressFamily.Unix };

    /// <param name="words">Bytes, text or numbers.</param>
    /// <param name="more">The arguments that the caller appends.</param>
    public static byte[] Encode(ReadOnlySpan<object> words, int more = 0)
    {
        var encoded = new ByteBuffer();
        var request = new RespOutput(encoded, protocol: 2);
        request.ArrayHeader(words.Length + more);
        foreach (object word in words) request.Bulk(BytesOf(word));
        request.Flush();
        return encoded.Span.ToArray();
    }

    public static byte[] BytesOf(object word) =>
        word as byte[] ?? Encoding.UTF8.GetBytes(Convert.ToString(word, CultureInfo.InvariantCulture)!);

    /// <summary>Returns the text of a simple or bulk reply.</summary>
    /// <exception cref="NodeRefusedException">The node replied with an error, which is the message, or not at all.</exception>
    public string Call(params string[] command)
    {
        try
        {
            var reply = Ask([.. command]);
            return reply.Kind is '+' or '$'
                ? reply.Text.ReplaceLineEndings()
                : throw new NodeRefusedException(reply.IsError ? reply.Text : $"expected a string reply, got '{reply.Kind}{reply.Text}'");
        }
        catch (IOException e)
        {
            throw new NodeRefusedException($"no reply, so the command may or may not have run ({e.Message}): try another node");
        }
    }

    public RespReply Ask(params ReadOnlySpan<object> command)
    {
        Write(Encode(command), default);
        return Input.Reply();
    }

    /// <summary>Returns the first line of the reply.</summary>
    public string Send(string[] command)
    {
        Write(Encode([.. command]), default);
        return ReadLine();
    }

    public void Write(IEnumerable<byte[]> commands)
    {
        foreach (byte[] command in commands) _output.Write(command);
        _output.Flush();
    }

    public void Write(ReadOnlySpan<byte> head, ReadOnlySpan<byte> rest)
    {
        _output.Write(head);
        _output.Write(rest);
        _output.Flush();
    }

    public string ReadLine() => Encoding.UTF8.GetString(Input.Line());

    public void Dispose() => _stream.Dispose();
}
