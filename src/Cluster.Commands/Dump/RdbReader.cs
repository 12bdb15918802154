using System.Collections;
using System.Globalization;
using System.Text;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>What a record of an RDB file begins with, unless it is a key.</summary>
internal enum RdbCode : byte
{
    // Redis Enterprise writes these two, each with one number.
    EnterpriseIdleTime = 107,
    EnterpriseHint = 121,
    ValkeySlotImport = 243,
    SlotSizes = 244,
    Library = 245,
    ModuleData = 247,
    IdleTime = 248,
    Frequency = 249,
    Property = 250,
    Sizes = 251,
    ExpiryMillis = 252,
    ExpirySeconds = 253,
    Database = 254,
    End = 255,
}

internal enum RdbItemKind
{
    Key,
    Library,
    Property,
    ModuleKey,
    ModuleData,
}

/// <summary>Its spans are valid until the next item is read.</summary>
internal readonly ref struct RdbItem
{
    public RdbItemKind Kind { get; init; }

    /// <summary>That of a key or property.</summary>
    public ReadOnlySpan<byte> Name { get; init; }

    /// <summary>A library's source, a property's value, or the name of a module's type.</summary>
    public ReadOnlySpan<byte> Text { get; init; }

    public DumpType Type { get; init; }

    public long Database { get; init; }

    /// <summary>In ms since 1970; 0 for never.</summary>
    public long ExpiresAt { get; init; }
}

/// <summary>
/// Reads an RDB file item by item (docs/formats/rdb.md). It throws <see cref="DumpFormatException"/> or
/// <see cref="EndOfStreamException"/>, and the source then has the offset.
/// </summary>
internal sealed class RdbReader
{
    private const int HeaderBytes = 9, FirstWithChecksum = 5;

    private readonly ByteSource _source;
    private readonly DumpReader _values = new(keys: null);
    private readonly ByteBuffer _name = new(), _text = new();
    private readonly int _version;
    private BitArray? _arriving;
    private long _database;

    public RdbReader(ByteSource source)
    {
        (_source = source).BeginChecksum();
        bool isRdb = IsAt(source);
        var header = source.Take(HeaderBytes);
        if (!isRdb || !int.TryParse(header[(header[0] == 'R' ? 5 : 6)..], NumberStyles.None, null, out _version) || _version == 0)
            throw new DumpFormatException("the header is not that of an RDB file");
    }

    public static bool IsAt(ByteSource source) => source.Peek(5).SequenceEqual("REDIS"u8) || source.Peek(6).SequenceEqual("VALKEY"u8);

    /// <summary>Whether another master was still sending the key's hash slot to the server, and so had the key that counts.</summary>
    public bool IsArriving(ReadOnlySpan<byte> key) => _arriving?[HashSlot.Of(key)] == true;

    /// <summary>Returns false at the end, if the checksum is right. After a key the caller must read its value.</summary>
    public bool TryNext(out RdbItem item)
    {
        var input = new DumpInput(_source);
        for (item = default; ;)
        {
            switch ((RdbCode)input.Byte())
            {
                case RdbCode.End:
                    ulong computed = _source.EndChecksum(), stored = _version < FirstWithChecksum ? 0 : (ulong)input.Integer(8);
                    return stored != 0 && stored != computed ? throw new DumpFormatException("the checksum is wrong") : false;
                case RdbCode.Database:
                    ThrowUnless((_database = (long)input.Length()) >= 0);
                    continue;
                case RdbCode.ExpiryMillis:
                    item = new() { ExpiresAt = Math.Max(1, input.Integer(sizeof(long))) };
                    continue;
                case RdbCode.ExpirySeconds:
                    item = new() { ExpiresAt = Math.Max(1, 1000 * input.Integer(sizeof(int))) };
                    continue;
                case RdbCode.Frequency:
                    input.Byte();
                    continue;
                case RdbCode.IdleTime or RdbCode.EnterpriseIdleTime or RdbCode.EnterpriseHint:
                    input.Length();
                    continue;
                case (RdbCode.Sizes or RdbCode.SlotSizes) and var hint:
                    for (int left = hint == RdbCode.Sizes ? 2 : 3; left > 0; left--) input.Length();
                    continue;
                case RdbCode.ValkeySlotImport when _version >= DumpFormat.Valkey9:
                    input.String(_text);
                    for (ulong left = input.Length(); left > 0; left--) AddArriving(input.Length(), input.Length());
                    continue;
                case RdbCode.Property:
                    item = new() { Kind = RdbItemKind.Property, Name = input.String(_name), Text = input.String(_text) };
                    if (item.Name.SequenceEqual("cluster-asm-task"u8)) ReadMigration(Encoding.ASCII.GetString(item.Text));
                    break;
                case RdbCode.Library:
                    item = new() { Kind = RdbItemKind.Library, Text = input.String(_text) };
                    break;
                case RdbCode.ModuleData:
                    item = new() { Kind = RdbItemKind.ModuleData, Text = SkipModule() };
                    break;
                case var code:
                    var type = DumpTypes.Of((byte)code, _version);
                    if (type != DumpType.Module && DumpTypes.KeyTypeOf(type) is null)
                        throw new DumpFormatException(DumpFormat.Unsupported(type, _version));
                    item = item with { Type = type, Database = _database, Name = input.String(_name) };
                    if (type == DumpType.Module && JsonDump.IsAt(_source.Peek(JsonDump.IdBytes))) item = item with { Type = DumpType.Json };
                    else if (type == DumpType.Module) item = item with { Kind = RdbItemKind.ModuleKey, Text = SkipModule() };
                    break;
            }

            return input.HasSkipped ? throw new DumpFormatException("a name or library has more than 64 MiB") : true;
        }
    }

    /// <summary>Returns false if the value has a string above the limit. What the sink got is then incomplete.</summary>
    public bool TryReadValue(DumpType type, IValueSink to)
    {
        var input = new DumpInput(_source);
        _values.Read(type, ref input, ref to);
        return !input.HasSkipped;
    }

    /// <summary>Like <see cref="TryReadValue"/>, for a string.</summary>
    public bool TryReadString(out ReadOnlySpan<byte> text)
    {
        var input = new DumpInput(_source);
        text = input.String(_text);
        return !input.HasSkipped;
    }

    /// <summary>Redis describes a migration as `id:from:to:import:state:1-5 9-9`.</summary>
    private void ReadMigration(string task)
    {
        if (task.Split(':', 7) is not [_, _, _, "import", not "completed", var ranges, ..]) return;
        foreach (string[] range in ranges.Split(' ', HashSlot.Count).Select(range => range.Split('-', 2)))
        {
            ThrowUnless(ulong.TryParse(range[0], out ulong first) & ulong.TryParse(range[^1], out ulong last));
            AddArriving(first, last);
        }
    }

    private void AddArriving(ulong first, ulong last)
    {
        ThrowUnless(first <= last && last < HashSlot.Count);
        _arriving ??= new BitArray(HashSlot.Count);
        for (ulong slot = first; slot <= last; slot++) _arriving[(int)slot] = true;
    }

    /// <summary>A module's id holds nine letters of six bits. Its data is a series of numbers and strings, each after its kind.</summary>
    private ReadOnlySpan<byte> SkipModule()
    {
        const ulong unsigned = 2, single = 3, text = 5;
        var input = new DumpInput(_source);
        ulong id = input.Length();
        while (input.Length() is not 0 and var kind)
        {
            ThrowUnless(kind <= text);
            if (kind <= unsigned) input.Length();
            else if (kind == text) input.String(_text);
            else input.Take(kind == single ? 4u : 8u);
        }

        _text.Clear();
        for (int shift = 58; shift >= 10; shift -= 6)
            _text.Append("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"u8[(int)(id >> shift) & 63]);
        return _text.Span;
    }
}
