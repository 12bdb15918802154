using System.Buffers.Binary;
using static Cluster.Commands.Dump.DumpFormatException;

namespace Cluster.Commands.Dump;

/// <summary>Decodes a value of any encoding, element by element (docs/formats/rdb.md).</summary>
/// <param name="keys">Lends the buffers. Without it they are the reader's own, and it is meant to be reused.</param>
internal readonly struct DumpReader(Keyspace? keys)
{
    private const ulong PlainNode = 1, PackedNode = 2;

    private readonly ByteBuffer _pack = keys?.RentBuffer() ?? new();
    private readonly ByteBuffer _first = keys?.RentBuffer() ?? new();
    private readonly ByteBuffer _second = keys?.RentBuffer() ?? new();
    private readonly ByteBuffer _third = keys?.RentBuffer() ?? new();

    /// <param name="type">One that <see cref="DumpTypes.KeyTypeOf"/> knows.</param>
    public void Read<T>(DumpType type, ref DumpInput input, ref T to) where T : IValueSink
    {
        long earliest = type is DumpType.ExpiringHash or DumpType.ExpiringHashInListpack ? input.Integer(sizeof(long)) : 1;
        switch (type)
        {
            case DumpType.String:
                to.Element(input.String(_first));
                break;
            case DumpType.Json:
                if (JsonDump.TryRead(ref input, _pack, _first, _second)) to.Element(_second.Span);
                else input.HasSkipped = true;
                break;
            case <= DumpType.SortedSet or DumpType.EarlyExpiringHash or DumpType.ExpiringHash or DumpType.ValkeyExpiringHash:
                for (ulong left = input.Length(); left > 0; left--) ReadElement(type, earliest, ref input, ref to);
                break;
            case DumpType.ListInZiplists or DumpType.ListInListpacks:
                for (ulong left = input.Length(); left > 0; left--)
                {
                    ulong kind = type == DumpType.ListInListpacks ? input.Length() : PackedNode;
                    ThrowUnless(kind is PlainNode or PackedNode);
                    if (kind == PlainNode) to.Element(input.String(_first));
                    else ReadPacked(type, ref input, ref to);
                }

                break;
            case var _ when DumpTypes.KeyTypeOf(type) == KeyType.Stream:
                new StreamDumpReader(type, _pack, _first, _second, _third).Read(ref input, ref to);
                break;
            default:
                ReadPacked(type, ref input, ref to);
                break;
        }
    }

    private static double ScoreOf(ReadOnlySpan<byte> text) => DoubleText.TryParse(text, out double score) ? score : double.NaN;

    private static double ReadTextScore(ref DumpInput input) => input.Byte() switch
    {
        253 => double.NaN,
        254 => double.PositiveInfinity,
        255 => double.NegativeInfinity,
        var length => ScoreOf(input.Take(length)),
    };

    private ReadOnlySpan<byte> BytesOf(double score)
    {
        ThrowUnless(!double.IsNaN(score));
        _second.Clear();
        BinaryPrimitives.WriteDoubleLittleEndian(_second.Reserve(sizeof(double)), score == 0 ? 0 : score);
        return _second.Span;
    }

    private void ReadElement<T>(DumpType type, long earliest, ref DumpInput input, ref T to) where T : IValueSink
    {
        long time = type is DumpType.EarlyExpiringHash or DumpType.ExpiringHash ? (long)input.Length() : 0;
        if (time != 0) time += earliest - 1;
        var element = input.String(_first);
        var value = type switch
        {
            DumpType.List or DumpType.Set => default,
            DumpType.SortedSet => BytesOf(BinaryPrimitives.ReadDoubleLittleEndian(input.Take(sizeof(double)))),
            DumpType.SortedSetWithTextScores => BytesOf(ReadTextScore(ref input)),
            _ => input.String(_second),
        };
        if (type == DumpType.ValkeyExpiringHash && input.Integer(sizeof(long)) is not -1 and var at) time = Math.Max(1, at);
        ThrowUnless(time >= 0);
        if (!input.HasSkipped) to.Element(element, value, time);
    }

    private void ReadPacked<T>(DumpType type, ref DumpInput input, ref T to) where T : IValueSink
    {
        var bytes = input.String(_pack);
        if (input.HasSkipped) return;
        if (type == DumpType.SetOfIntegers) ReadIntegers(new DumpInput(keys, bytes), ref to);
        else if (type == DumpType.HashInZipmap) ReadZipmap(new DumpInput(keys, bytes), ref to);
        else ReadSequence(type, new ListpackReader(keys, bytes, isZiplist: type <= DumpType.ListInZiplists), ref to);
    }

    private void ReadSequence<T>(DumpType type, ListpackReader pack, ref T to) where T : IValueSink
    {
        for (var kind = DumpTypes.KeyTypeOf(type); !pack.IsAtEnd;)
        {
            var element = pack.String(_first);
            var value = kind is KeyType.Hash or KeyType.SortedSet ? pack.String(_second) : default;
            long time = type.HasFieldTimes() ? pack.Integer() : 0;
            ThrowUnless(time >= 0);
            to.Element(element, kind == KeyType.SortedSet ? BytesOf(ScoreOf(value)) : value, time);
        }
    }

    /// <summary>`u32 width, u32 count`, then the numbers.</summary>
    private void ReadIntegers<T>(DumpInput set, ref T to) where T : IValueSink
    {
        long width = set.Integer(sizeof(uint)), count = set.Integer(sizeof(uint));
        ThrowUnless(width is 2 or 4 or 8);
        for (; count > 0; count--) to.Element(_first.AssignDigits(set.Integer((int)width)));
        ThrowUnless(set.IsAtEnd);
    }

    /// <summary>`u8 count`, then `length, field, length, u8 unused, value, unused bytes` up to an end mark.</summary>
    private static void ReadZipmap<T>(DumpInput map, ref T to) where T : IValueSink
    {
        map.Byte();
        while (map.Byte() is not Listpack.End and var first)
        {
            var field = map.Take(Ziplist.LengthAfter(first, ref map));
            ulong length = Ziplist.LengthAfter(map.Byte(), ref map), unused = map.Byte();
            to.Element(field, map.Take(length));
            map.Take(unused);
        }

        ThrowUnless(map.IsAtEnd);
    }
}
