using System.Buffers.Text;
using System.Net;
using System.Text;

namespace Cluster.Bench.Compare.Load;

/// <summary>The syntax of the Redis protocol, and single commands outside the measured load.</summary>
internal static class Resp
{
    public static byte[] Encode(params string[] words) => Encoding.UTF8.GetBytes(
        $"*{words.Length}\r\n{string.Concat(words.Select(word => $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n"))}");

    /// <summary>The length of the first reply, or 0 if it is incomplete.</summary>
    public static int Length(ReadOnlySpan<byte> input)
    {
        int end = input.IndexOf((byte)'\n') + 1;
        if (end == 0 || input[0] is not ((byte)'$' or (byte)'*')) return end;
        int count = Count(input);
        if (input[0] == '$') return count < 0 ? end : end + count + 2 <= input.Length ? end + count + 2 : 0;
        for (; count > 0; count--)
        {
            int element = Length(input[end..]);
            if (element == 0) return 0;
            end += element;
        }

        return end;
    }

    /// <summary>The number after the first byte: an integer, or the size of a string or list. It is -1 for nil.</summary>
    public static int Count(ReadOnlySpan<byte> reply) =>
        Utf8Parser.TryParse(reply[1..], out int count, out _) ? count : throw new IOException("the reply is not in the Redis protocol");

    /// <summary>The content of a whole bulk string that is not nil.</summary>
    public static ReadOnlySpan<byte> Content(ReadOnlySpan<byte> reply) => reply[^(Count(reply) + 2)..^2];

    /// <summary>Its first command also takes in the session tickets of TLS, so that a readable socket then means a reply.</summary>
    public static Connection Connect(Target target, DnsEndPoint address)
    {
        var connection = new Connection(address, target.Tls);
        try
        {
            Call(connection, target.Credentials is [] ? ["PING"] : ["AUTH", .. target.Credentials]);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Returns a string, an array of replies, or null. An error reply throws.</summary>
    public static object? Call(Target target, DnsEndPoint address, params string[] words)
    {
        using var connection = Connect(target, address);
        return Call(connection, words);
    }

    /// <summary>A field of a section of INFO.</summary>
    public static string Info(Target target, DnsEndPoint address, string section, string field) =>
        ((string)Call(target, address, "INFO", section)!).Split("\r\n").Select(line => line.Split(':', 2))
        .FirstOrDefault(parts => parts[0] == field)?[1] ?? throw new IOException($"INFO {section} has no {field}");

    private static object? Call(Connection connection, string[] words)
    {
        connection.Send(Encode(words));
        while (Length(connection.Input) == 0) connection.Receive();
        object? reply = Decode(connection.Input);
        connection.Consume(Length(connection.Input));
        return reply;
    }

    private static object? Decode(ReadOnlySpan<byte> input)
    {
        int next = input.IndexOf((byte)'\n') + 1;
        if (input[0] == '-') throw new IOException(Encoding.UTF8.GetString(input[1..(next - 2)]));
        if (input[0] is not ((byte)'$' or (byte)'*')) return Encoding.UTF8.GetString(input[1..(next - 2)]);
        if (Count(input) < 0) return null;
        if (input[0] == '$') return Encoding.UTF8.GetString(input.Slice(next, Count(input)));
        object?[] elements = new object?[Count(input)];
        for (int i = 0; i < elements.Length; i++, next += Length(input[next..])) elements[i] = Decode(input[next..]);
        return elements;
    }
}
