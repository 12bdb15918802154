using System.Text;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Gives the answers of <see cref="Shapes.Fits"/>. It reads BSON in place, except for rare types.</summary>
internal sealed class CompiledShape
{
    private readonly bool _fitsAll;
    private readonly List<int> _types = [];
    private readonly List<(BsonType Container, CompiledShape Part)> _containers = [];
    private readonly List<(byte[] Name, CompiledShape Shape)[]> _objects = [];
    private readonly BsonArray _others = [];

    public CompiledShape(BsonValue shape, int depth = 1)
    {
        RawBson.CheckDepth(depth);
        foreach (var own in shape as BsonArray ?? [shape])
        {
            var only = own is BsonDocument { ElementCount: 1 } parts ? parts.GetElement(0) : default;
            if (own is BsonBoolean fits) _fitsAll |= fits.Value;
            else if (own is BsonInt32 type) _types.Add(type.Value);
            else if (only.Name == Shapes.Each) _containers.Add((BsonType.Array, new(only.Value, depth + 1)));
            else if (only.Name == Shapes.Values) _containers.Add((BsonType.Document, new(only.Value, depth + 1)));
            else if (only is { Name: Shapes.Fields, Value: BsonDocument fields })
                _objects.Add([.. fields.Select(field => (Encoding.UTF8.GetBytes(field.Name), new CompiledShape(field.Value, depth + 1)))]);
            else _others.Add(own);
        }
    }

    public bool Fits(RawValue value)
    {
        if (_fitsAll || _types.Contains((int)value.Type)) return true;
        foreach (var (container, part) in _containers)
            if (value.Type == container && part.FitsEach(value)) return true;
        foreach (var fields in _objects)
            if (value.Type == BsonType.Document && FitsFields(value, fields)) return true;
        return _others.Count > 0 && (IsWrittenDate(value) || Shapes.Fits(RawBson.Decode(value), _others));
    }

    public static bool IsTime(RawValue value, ReadOnlySpan<byte> name)
    {
        if (value.Type != BsonType.Document) return false;
        foreach (var part in value)
            if (part.Type != BsonType.String || !(part.Name.SequenceEqual(name) || part.Name.SequenceEqual("zone"u8))) return false;
        return value.Field(name) is { Exists: true } time && time.Text.Length == StoredTime.Length;
    }

    private static bool FitsFields(RawValue owner, (byte[] Name, CompiledShape Shape)[] fields)
    {
        foreach (var (name, shape) in fields)
            if (owner.Field(name) is { Exists: true } value && !shape.Fits(value)) return false;
        return true;
    }

    /// <summary>Whether it is a date of the named type, as far as its form shows.</summary>
    private bool IsWrittenDate(RawValue value) => (_others[0] as BsonString)?.Value switch
    {
        nameof(DateTime) => IsTime(value, "time"u8),
        nameof(DateTimeOffset) => IsTime(value, "utc"u8),
        nameof(DateOnly) => value.Type == BsonType.String && value.Text is [_, _, _, _, (byte)'-', _, _, (byte)'-', _, _],
        _ => false,
    };

    private bool FitsEach(RawValue container)
    {
        foreach (var part in container)
            if (!Fits(part)) return false;
        return true;
    }
}
