using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace Akka.Persistence.Replicated.Client;

/// <summary>The arguments of a command, or some of them, in RESP.</summary>
internal sealed class Request(int capacity = 256)
{
    /// <summary>It throws at half of a surrogate pair, which would make two names equal.</summary>
    public static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ArrayBufferWriter<byte> _bytes = new(capacity);

    public int Count { get; private set; }

    /// <summary>The first argument. For a whole command, that is its name.</summary>
    public string? Name { get; private set; }

    public int Length => _bytes.WrittenCount;

    public static Request Of(params ReadOnlySpan<string> words)
    {
        var request = new Request();
        foreach (string word in words) request.Add(word);
        return request;
    }

    public Request Add(string text)
    {
        if (Count == 0) Name = text;
        Utf8.GetBytes(text, Reserve(Utf8.GetByteCount(text)));
        return this;
    }

    public Request Add(long number)
    {
        Span<byte> digits = stackalloc byte[20];
        Utf8Formatter.TryFormat(number, digits, out int length);
        return Add(digits[..length]);
    }

    public Request Add(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Reserve(bytes.Length));
        return this;
    }

    public Request Add(Request arguments)
    {
        if (Count == 0) Name = arguments.Name;
        _bytes.Write(arguments._bytes.WrittenSpan);
        Count += arguments.Count;
        return this;
    }

    public Request WithClaim(string? claim) => claim is null ? this : Add(claim);

    public void WriteTo(ArrayBufferWriter<byte> to)
    {
        WriteHeader(to, '*', Count);
        to.Write(_bytes.WrittenSpan);
    }

    private Span<byte> Reserve(int length)
    {
        Count++;
        WriteHeader(_bytes, '$', length);
        var room = _bytes.GetSpan(length + 2);
        "\r\n"u8.CopyTo(room[length..]);
        _bytes.Advance(length + 2);
        return room[..length];
    }

    private static void WriteHeader(ArrayBufferWriter<byte> to, char type, int count)
    {
        var room = to.GetSpan(13);
        room[0] = (byte)type;
        Utf8Formatter.TryFormat(count, room[1..], out int digits);
        "\r\n"u8.CopyTo(room[(1 + digits)..]);
        to.Advance(digits + 3);
    }
}
