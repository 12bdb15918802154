using Cluster.Storage.Keys.Operations;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>
/// Reads lengths and strings, from a payload in memory or from a <see cref="ByteSource"/>. Anything out of bounds throws
/// <see cref="DumpFormatException"/>.
/// </summary>
/// <param name="keys">Those of the command whose work this is, if any.</param>
internal ref struct DumpInput(Keyspace? keys, ReadOnlySpan<byte> bytes)
{
    public const int StringBytesMax = KeyOperationFormat.ValueBytesMax;

    /// <summary>Compression and shared field names can make a value far larger than its payload. No record holds more than this.</summary>
    private const long ExpandedBytesMax = 192 << 20;

    private readonly ByteSource? _source;
    private ReadOnlySpan<byte> _rest = bytes;
    private long _expanded;

    public DumpInput(ByteSource source) : this(null, default) => _source = source;

    public readonly Keyspace? Keys => keys;

    /// <summary>For a payload.</summary>
    public readonly bool IsAtEnd => _rest.IsEmpty;

    /// <summary>A source had a string above <see cref="StringBytesMax"/>, which was read as empty, or an unfit document.</summary>
    public bool HasSkipped { get; set; }

    /// <summary>A source gives only a few bytes at once, which are valid until the next call.</summary>
    public ReadOnlySpan<byte> Take(ulong count)
    {
        if (_source is not null) return _source.Take((int)count);
        ThrowUnless(count <= (ulong)_rest.Length);
        var taken = _rest[..(int)count];
        _rest = _rest[(int)count..];
        return taken;
    }

    public byte Byte() => Take(1)[0];

    /// <summary>Signed and little-endian.</summary>
    public long Integer(int length) => DumpFormat.IntegerOf(Take((ulong)length));

    public ulong Length() => LengthAfter(Byte());

    /// <summary>The result lies in the payload, or else in <paramref name="buffer"/>.</summary>
    public ReadOnlySpan<byte> String(ByteBuffer buffer)
    {
        keys?.Spend();
        byte first = Byte();
        if (first is >= DumpFormat.Int8 and <= DumpFormat.Int32) return buffer.AssignDigits(Integer(1 << (first - DumpFormat.Int8)));
        bool isCompressed = first == DumpFormat.Compressed;
        ulong stored = isCompressed ? Length() : LengthAfter(first), length = isCompressed ? Length() : stored;
        ThrowUnless(stored <= uint.MaxValue && length <= stored * Lzf.RatioMax);
        buffer.Clear();
        if (_source is not null && Math.Max(stored, length) > StringBytesMax)
        {
            _source.Read((long)stored, to: null);
            HasSkipped = true;
            return default;
        }

        if (isCompressed) Expand((long)length);
        int expanded = isCompressed ? (int)length : 0;
        buffer.GetSpan(expanded + (_source is null ? 0 : (int)stored));
        var text = buffer.Reserve(expanded);
        _source?.Read((long)stored, buffer);
        var read = _source is null ? Take(stored) : buffer.Span[expanded..];
        if (!isCompressed) return read;
        ThrowUnless(Lzf.TryDecompress(read, text));
        return text;
    }

    /// <summary>Counts bytes that are about to be produced without being in the payload.</summary>
    public void Expand(long count)
    {
        if (_source is null && (_expanded += count) > ExpandedBytesMax)
            throw new CommandLimitException($"ERR the payload holds too large a value: it may expand to {ExpandedBytesMax >> 20} MiB");
        keys?.Spend(count / 64);
    }

    public ulong LengthAfter(byte first)
    {
        if (first < DumpFormat.Length14) return first;
        if (first < DumpFormat.Length32) return (ulong)(((first - DumpFormat.Length14) << 8) | Byte());
        ThrowUnless(first <= DumpFormat.Length64);
        ulong length = 0;
        foreach (byte next in Take(first == DumpFormat.Length32 ? 4u : 8u)) length = (length << 8) | next;
        return length;
    }
}
