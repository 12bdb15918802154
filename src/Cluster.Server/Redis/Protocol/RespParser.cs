using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;

namespace Cluster.Server.Redis.Protocol;

internal enum ParseStatus
{
    /// <summary>More bytes are needed; <see cref="RespParser.BytesNeeded"/> says how many at least.</summary>
    Incomplete,

    /// <summary>A complete command. It may be empty (a blank line, "*0") and is then ignored.</summary>
    Command,

    /// <summary>Invalid RESP. The caller must send <see cref="RespParser.Error"/> and close the connection.</summary>
    Error,
}

/// <summary>
/// Parses a connection's input into commands: arrays of bulk strings, or inline commands. It works in place and does not allocate per
/// command. It keeps its position, so a fragmented command is scanned once. One per connection; not thread-safe.
/// Invariants:
/// I1 data[0] is the current command's first byte until Command is returned and <see cref="Next"/> is called.
/// I2 Nothing is sized by a number from the client: the argument list grows as arguments arrive.
/// </summary>
internal sealed class RespParser
{
    private ArgumentRange[] _arguments = new ArgumentRange[8];
    private int _count;
    private int _position;
    private int _expected = NotStarted;

    private const int NotStarted = -1;

    public ReadOnlySpan<ArgumentRange> Arguments => _arguments.AsSpan(0, _count);

    /// <summary>Memory of the argument list.</summary>
    public long HeldBytes => _arguments.Length * 2L * sizeof(int);

    /// <summary>After Command: the length of the command in bytes.</summary>
    public int Consumed => _position;

    /// <summary>After Incomplete: the minimum length of the command's data that allows progress.</summary>
    public int BytesNeeded { get; private set; }

    /// <summary>After Error: the text after "-ERR ".</summary>
    public string Error { get; private set; } = "";

    /// <summary>Forgets the command that was returned.</summary>
    public void Next()
    {
        _count = 0;
        _position = 0;
        _expected = NotStarted;
        BytesNeeded = 0;
        if (_arguments.Length > 1024) _arguments = new ArgumentRange[8];
    }

    public ParseStatus Parse(Span<byte> data)
    {
        if (data.Length < BytesNeeded || data.IsEmpty) return ParseStatus.Incomplete;
        if (_expected == NotStarted)
        {
            if (data[0] != '*') return ParseInline(data);
            var status = ParseHeader(data, RespLimits.ArgumentsMax, "invalid multibulk length", out int count);
            if (status != ParseStatus.Command) return status;
            _expected = Math.Max(count, 0);
        }

        while (_count < _expected)
        {
            var status = ParseBulk(data);
            if (status != ParseStatus.Command) return status;
        }

        return ParseStatus.Command;
    }

    private ParseStatus ParseBulk(Span<byte> data)
    {
        if (_position >= data.Length) return Need(_position + 4);
        if (data[_position] != '$') return Fail($"Protocol error: expected '$', got '{Printable(data[_position])}'");
        int header = _position;
        var status = ParseHeader(data, RespLimits.BulkBytesMax, "invalid bulk length", out int length);
        if (status != ParseStatus.Command) return status;
        if (length < 0) return Fail("Protocol error: invalid bulk length");
        long end = (long)_position + length + 2;
        if (end > RespLimits.CommandBytesMax) return Fail("Protocol error: command too long, it has at most 120 MiB");
        if (end > data.Length)
        {
            _position = header;
            return Need((int)end);
        }

        if (data[(int)end - 2] != '\r' || data[(int)end - 1] != '\n') return Fail("Protocol error: bulk string without CRLF at its end");
        Add(new ArgumentRange(_position, length));
        _position = (int)end;
        return ParseStatus.Command;
    }

    /// <summary>Reads "*n\r\n" or "$n\r\n" and advances past it.</summary>
    private ParseStatus ParseHeader(Span<byte> data, int max, string complaint, out int value)
    {
        var rest = data[_position..];
        // Nearly all counts and lengths have one or two digits.
        if (rest.Length >= 5 && (uint)(value = rest[1] - '0') < 10)
        {
            int at = 2;
            if ((uint)(rest[at] - '0') < 10) value = value * 10 + (rest[at++] - '0');
            if (rest[at] == '\r' && rest[at + 1] == '\n')
            {
                _position += at + 2;
                return ParseStatus.Command;
            }
        }

        return ParseAnyHeader(rest, max, complaint, out value);
    }

    private ParseStatus ParseAnyHeader(Span<byte> rest, int max, string complaint, out int value)
    {
        value = 0;
        if (rest.Length > RespLimits.HeaderBytesMax) rest = rest[..RespLimits.HeaderBytesMax];
        int end = rest.IndexOf((byte)'\n');
        if (end < 0)
            return rest.Length == RespLimits.HeaderBytesMax ? Fail($"Protocol error: {complaint}") : Need(_position + rest.Length + 1);
        var digits = rest[1..end];
        if (digits.Length > 0 && digits[^1] == '\r') digits = digits[..^1];
        else return Fail($"Protocol error: {complaint}");

        bool negative = digits.Length > 0 && digits[0] == '-';
        if (negative) digits = digits[1..];
        if (digits.IsEmpty) return Fail($"Protocol error: {complaint}");
        long parsed = 0;
        foreach (byte b in digits)
        {
            if (b is < (byte)'0' or > (byte)'9') return Fail($"Protocol error: {complaint}");
            parsed = parsed * 10 + (b - '0');
            if (parsed > max) return Fail($"Protocol error: {complaint}{(negative ? "" : $", the limit is {max}")}");
        }

        if (negative && parsed == 0) return Fail($"Protocol error: {complaint}");
        value = negative ? -1 : (int)parsed;
        _position += end + 1;
        return ParseStatus.Command;
    }

    private ParseStatus ParseInline(Span<byte> data)
    {
        int from = Math.Max(BytesNeeded - 1, 0);
        int end = data[from..].IndexOf((byte)'\n');
        if (end < 0)
            return data.Length > RespLimits.InlineBytesMax ? Fail("Protocol error: too big inline request") : Need(data.Length + 1);
        end += from;
        if (end > RespLimits.InlineBytesMax) return Fail("Protocol error: too big inline request");
        var line = data[..end];
        if (line.Length > 0 && line[^1] == '\r') line = line[..^1];
        if (!InlineCommand.Split(line, this)) return Fail("Protocol error: unbalanced quotes in request");
        _position = end + 1;
        return ParseStatus.Command;
    }

    internal void Add(ArgumentRange argument)
    {
        if (_count == _arguments.Length) Array.Resize(ref _arguments, _count * 2); // I2
        _arguments[_count++] = argument;
    }

    private ParseStatus Need(int bytes)
    {
        BytesNeeded = bytes;
        return ParseStatus.Incomplete;
    }

    private ParseStatus Fail(string error)
    {
        Error = error;
        return ParseStatus.Error;
    }

    private static char Printable(byte b) => b is > 31 and < 127 ? (char)b : '?';
}
