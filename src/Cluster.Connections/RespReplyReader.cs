using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace ClusterConnections;

/// <summary>A reply in RESP2.</summary>
/// <param name="Kind">Its first character, or `_` for nil.</param>
/// <param name="Omitted">The bytes or items that were left out at its end.</param>
internal sealed record RespReply(char Kind, byte[] Bytes, List<RespReply>? Items = null, long Omitted = 0)
{
    public bool IsError => Kind == '-';

    public RedisCode Code => IsError ? RedisError.CodeOf(Bytes) : RedisCode.None;

    public string Text => Encoding.UTF8.GetString(Bytes);

    public long Number => long.TryParse(Bytes, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
        ? number
        : throw new IOException("expected a number as reply");

    public RespReply this[int index] => index < Items?.Count ? Items[index] : throw new IOException("expected a longer reply");
}

/// <summary>
/// Reads RESP2 replies from input that arrives in pieces of any size. It looks at each byte once, and waits for nothing itself.
/// With a budget it needs bounded memory: it keeps the start of a long reply, and counts the rest.
/// </summary>
/// <param name="budgetBytes">For all its replies together.</param>
/// <param name="stringBytesMax">What it keeps of a string that is a whole reply, while the budget lasts.</param>
/// <param name="itemBytesMax">What it keeps of any other string.</param>
internal sealed class RespReplyReader(long budgetBytes = long.MaxValue, int stringBytesMax = int.MaxValue, int itemBytesMax = int.MaxValue)
{
    private const int DepthMax = 16, BytesPerItem = 64, LineBytesMax = 64 << 10;

    /// <summary>No node sends a longer string. So a wrong length cannot make it allocate more.</summary>
    private const int KeptBytesMax = 65 << 20;

    private readonly List<byte> _line = [];
    private readonly Stack<(List<RespReply> Items, long Length)> _arrays = [];
    private long _spent;

    /// <summary>The string that is arriving: its kept start, its length, and how much of it and its line end has come.</summary>
    private (byte[] Kept, long Length, long Taken)? _string;

    /// <summary>The replies that are still to be dropped from the innermost open array.</summary>
    private long _skipped;

    /// <summary>The innermost open array takes no more items.</summary>
    private bool _isCut;

    /// <summary>Consumes the input up to the end of the next reply. Returns null if it has taken all and needs more.</summary>
    /// <exception cref="IOException">The input is not RESP2.</exception>
    public RespReply? Take(ref ReadOnlySpan<byte> input)
    {
        while (!input.IsEmpty)
        {
            var reply = _string is null ? TakeLine(ref input) : TakeString(ref input);
            if (_skipped == 0 && _string is null && CloseArrays(reply) is { } whole) return whole;
        }

        return null;
    }

    private RespReply? TakeLine(ref ReadOnlySpan<byte> input)
    {
        int end = input.IndexOf((byte)'\n');
        int room = Math.Clamp(stringBytesMax, BytesPerItem, LineBytesMax) - _line.Count;
        _line.AddRange(input[..Math.Min(end < 0 ? input.Length : end, room)]);
        input = end < 0 ? default : input[(end + 1)..];
        if (_line is not [(byte)'+' or (byte)'-' or (byte)':' or (byte)'$' or (byte)'*', ..]) throw NotResp();
        if (end < 0) return null;
        var reply = Begin((char)_line[0], CollectionsMarshal.AsSpan(_line)[1..].TrimEnd((byte)'\r'));
        _line.Clear();
        return reply;
    }

    /// <summary>Returns the reply if this line is all of it, and it is kept.</summary>
    private RespReply? Begin(char kind, ReadOnlySpan<byte> text)
    {
        long length = -1;
        if (kind is '$' or '*' && !long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out length))
            throw NotResp();
        if (_skipped > 0)
        {
            if (kind == '$' && length >= 0) _string = ([], length, 0);
            else _skipped += Math.Max(0, length) - 1;
            return null;
        }

        _spent += BytesPerItem + 1 + text.Length;
        if (length < 0) return kind is '$' or '*' ? new('_', []) : new(kind, text.ToArray());
        if (kind == '*')
        {
            // Without a budget the caller expects every item.
            if (_arrays.Count == DepthMax && budgetBytes == long.MaxValue) throw NotResp();
            _arrays.Push(([], length));
            return null;
        }

        long kept = Math.Min(length, _arrays.Count == 0 && _spent < budgetBytes ? stringBytesMax : itemBytesMax);
        _string = (kept <= KeptBytesMax ? new byte[kept] : throw NotResp(), length, 0);
        _spent += kept;
        return null;
    }

    private RespReply? TakeString(ref ReadOnlySpan<byte> input)
    {
        var (kept, length, taken) = _string!.Value;
        int count = (int)Math.Min(input.Length - 2, length - taken) + 2;
        if (taken < kept.Length) input[..(int)Math.Min(count, kept.Length - taken)].CopyTo(kept.AsSpan((int)taken));
        input = input[count..];
        _string = taken + count - 2 < length ? (kept, length, taken + count) : null;
        if (_string is not null) return null;
        if (_skipped == 0) return new('$', kept, Omitted: length - kept.Length);
        _skipped--;
        return null;
    }

    /// <summary>Adds the item to its array, and each array that is then complete to its own. Returns a whole reply, or null.</summary>
    private RespReply? CloseArrays(RespReply? reply)
    {
        while (_line.Count == 0 && _arrays.TryPeek(out var open))
        {
            if (reply is not null) open.Items.Add(reply);
            long missing = open.Length - open.Items.Count;
            if (missing > 0 && !_isCut)
            {
                _isCut = _spent >= budgetBytes || _arrays.Count > DepthMax;
                _skipped = _isCut ? missing : 0;
                return null;
            }

            _arrays.Pop();
            (reply, _isCut) = (new RespReply('*', [], open.Items, missing), false);
        }

        return reply;
    }

    private static IOException NotResp() => new("the reply is not in the Redis protocol");
}
