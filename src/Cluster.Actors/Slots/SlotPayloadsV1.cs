using System.Text;
using Cluster.Actors.Wire;
using Cluster.Commands.Protocol;
using Cluster.Shards.Slots;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Slots;

/// <summary>Reads version 1 of the slot manager's payloads: trees of named fields (docs/formats/slot-manager.md).</summary>
internal ref struct SlotPayloadsV1(byte[] bytes)
{
    private const byte ObjectTag = 2, FalseTag = 4, TrueTag = 5, NumberTag = 12, TextTag = 18;

    /// <summary>A snapshot has six levels.</summary>
    private const int DepthMax = 6;

    private readonly List<string> _types = [];
    private WireReader _reader = new(bytes);

    /// <summary>Null if the manifest is not one of version 1.</summary>
    public static ISlotPayload? TryRead(byte[] bytes, string manifest) => manifest switch
    {
        "slot-event" => Read<SlotEvent>(bytes, manifest),
        "slot-limits" => new SlotLimitsChanged(Read<SetSlotLimits>(bytes, manifest)),
        "slot-manager" => Read<SlotManagerState>(bytes, manifest),
        _ => null,
    };

    private static T Read<T>(byte[] bytes, string manifest)
    {
        var shape = RecordShape.Of(typeof(T));
        if (bytes is not [ObjectTag, ..]) return (T)ControlSerializer.Read(shape, bytes, manifest);
        var tree = new SlotPayloadsV1(bytes);
        var fields = tree.Value<ControlFields>(depth: 1);
        tree._reader.End();
        return (T)shape.Read(fields);
    }

    private T Value<T>(int depth)
    {
        if (depth > DepthMax) throw new WireFormatException("the fields are nested too deeply");
        object value = _reader.U8() switch
        {
            FalseTag => false,
            TrueTag => true,
            NumberTag => Number(),
            TextTag => Text(Varint() / 2),
            ObjectTag => TypeName() switch
            {
                "Cluster.Actors.Wire.ControlFields" => new ControlFields(Value<string[]>(depth + 1), Value<object[]>(depth + 1)),
                "System.String[]" => Elements<string>(depth + 1),
                "System.Object[]" => Elements<object>(depth + 1),
                _ => throw new WireFormatException("expected fields or an array"),
            },
            var tag => throw new WireFormatException($"unknown tag {tag}"),
        };
        return value is T typed ? typed : throw new WireFormatException($"expected a {typeof(T).Name}, got a {value.GetType().Name}");
    }

    private T[] Elements<T>(int depth)
    {
        var elements = new List<T>();
        for (int left = Length(Varint()); left > 0; left--) elements.Add(Value<T>(depth));
        return [.. elements];
    }

    private string TypeName()
    {
        ulong number = Varint();
        if (number > (ulong)_types.Count) throw new WireFormatException($"type {number} has no name");
        if (number > 0) return _types[(int)number - 1];
        _types.Add(Text(Varint()).Split(',', 2)[0]);
        return _types[^1];
    }

    private string Text(ulong length) => Encoding.UTF8.GetString(_reader.Raw(Length(length)).Span);

    private readonly int Length(ulong length) =>
        length <= (ulong)_reader.Remaining ? (int)length : throw new WireFormatException($"a length of {length} exceeds the payload");

    private long Number()
    {
        ulong zigzag = Varint();
        return zigzag % 2 == 0 ? (long)(zigzag / 2) : ~(long)(zigzag / 2);
    }

    private ulong Varint()
    {
        ulong value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            byte next = _reader.U8();
            value |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80) return value;
        }

        throw new WireFormatException("a number has more than 64 bits");
    }
}
