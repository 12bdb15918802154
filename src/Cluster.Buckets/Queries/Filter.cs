using Cluster.Buckets.Patterns;
using Cluster.Buckets.Typed;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>A compiled condition. It reads BSON bytes and allocates nothing.</summary>
internal abstract class Filter
{
    /// <param name="root">A document, or an element of an array.</param>
    public abstract bool Matches(RawValue root);

    public bool Matches(BsonDocument document) => Matches(RawValue.Document(RawBson.Encode(document)));
}

internal sealed class AndFilter(List<Filter> parts) : Filter
{
    public List<Filter> Parts => parts;

    public override bool Matches(RawValue root)
    {
        foreach (var part in parts)
            if (!part.Matches(root)) return false;
        return true;
    }
}

internal sealed class OrFilter(AndFilter[] branches) : Filter
{
    public AndFilter[] Branches => branches;

    /// <summary>It matches everything, but fails on a value that does not fit a shape.</summary>
    public bool IsFormCheck => branches is [{ Parts: [ShapeFilter] }, { Parts: [NotFilter] }, { Parts: [TypeCheck { IsRefusal: true }] }];

    public override bool Matches(RawValue root)
    {
        foreach (var branch in branches)
            if (branch.Matches(root)) return true;
        return false;
    }
}

internal sealed class NotFilter(Filter inner) : Filter
{
    public override bool Matches(RawValue root) => !inner.Matches(root);
}

internal sealed class ExistsFilter(FieldPath path) : Filter, IValueTest
{
    public override bool Matches(RawValue root) => path.Any(root, this);

    public bool Accepts(RawValue value) => value.Exists;
}

internal sealed class SizeFilter(FieldPath path, int size) : Filter, IValueTest
{
    public override bool Matches(RawValue root) => path.Any(root, this);

    public bool Accepts(RawValue value)
    {
        if (value.Type != BsonType.Array) return false;
        int count = 0;
        foreach (var _ in value) count++;
        return count == size;
    }
}

internal sealed class ShapeFilter(FieldPath path, BsonValue shape) : Filter, IValueTest
{
    private readonly CompiledShape _shape = new(shape);

    public FieldPath Path => path;

    public override bool Matches(RawValue root) => path.Any(root, this);

    public bool Accepts(RawValue value) => value.Exists && _shape.Fits(value);

    /// <summary>Whether it tests only values on the way to that field.</summary>
    public bool LiesOn(FieldPath field) => field.Names[0] == path.Text && LiesOn(shape, field.Names[1..]);

    /// <summary>The shape false stands for another spelling of the field beside it.</summary>
    private static bool LiesOn(BsonValue part, string[] names) => part switch
    {
        BsonArray alternatives => alternatives.All(own => LiesOn(own, names)),
        BsonDocument only when only.GetValue(Shapes.Fields, null) is BsonDocument fields => fields.All(own =>
            own.Value == BsonBoolean.False || (names is [var name, .. var rest] && own.Name == name && LiesOn(own.Value, rest))),
        BsonDocument only => only.Values.All(own => LiesOn(own, names is [] ? names : names[1..])),
        _ => true,
    };
}

/// <param name="asDocuments">Test only documents, and nested arrays as documents with numbers for names.</param>
internal sealed class ElementFilter(FieldPath path, Filter test, bool asDocuments) : Filter, IValueTest
{
    public override bool Matches(RawValue root) => path.Any(root, this);

    public bool Accepts(RawValue value)
    {
        if (value.Type != BsonType.Array) return false;
        foreach (var element in value)
            if (asDocuments ? element.IsContainer && test.Matches(RawValue.Document(element.Bytes)) : test.Matches(element)) return true;
        return false;
    }
}

/// <summary>Matches if a value at the path passes the test, or an element of it. A missing field counts as null.</summary>
internal abstract class ValueFilter(FieldPath path) : Filter, IValueTest
{
    public FieldPath Path => path;

    public bool MatchesNull => Test(new RawValue(BsonType.Null, []));

    public override bool Matches(RawValue root) => path.Any(root, this);

    public bool Accepts(RawValue value)
    {
        if (!value.Exists) return MatchesNull;
        if (value.Type != BsonType.Array || path == FieldPath.Self) return Test(value);
        foreach (var element in value)
            if (Test(element)) return true;
        return Test(value);
    }

    protected abstract bool Test(RawValue value);
}

/// <summary>Matches if the path has no value at all, or one that passes the test.</summary>
internal sealed class PresentFilter(ValueFilter test) : Filter, IValueTest
{
    private readonly ExistsFilter _exists = new(test.Path);

    public override bool Matches(RawValue root) => test.Path.Any(root, this) || !_exists.Matches(root);

    public bool Accepts(RawValue value) => value.Exists && test.Accepts(value);
}

internal sealed class SuffixFilter(FieldPath path, byte[] suffix) : ValueFilter(path)
{
    protected override bool Test(RawValue value) => value.Type == BsonType.String && value.Text.EndsWith(suffix);
}

/// <param name="stored">The pattern as a BSON value, which matches too.</param>
internal sealed class PatternFilter(FieldPath path, Pattern pattern, byte[] stored) : ValueFilter(path)
{
    protected override bool Test(RawValue value) => value.Type == BsonType.String
        ? pattern.IsMatch(value.Text)
        : value.Type == BsonType.RegularExpression && value.Bytes.SequenceEqual(stored);
}

/// <param name="intervals">Ascending. The first may be an interval within a type; the others are points.</param>
internal sealed class IntervalFilter(FieldPath path, params KeyInterval[] intervals) : ValueFilter(path)
{
    private BsonValue[]? _points;

    public bool IsPoints => intervals is [] or [{ IsPoint: true }, ..];

    /// <summary>Lower for a condition that is likely to match less.</summary>
    public int Breadth => IsPoints ? intervals.Length : int.MaxValue - intervals.Length;

    /// <summary>An index has the elements of an array, not the array itself.</summary>
    public bool ComparesArrays { get; } = Array.Exists(intervals, interval => interval.Low[0] == KeyBuffer.ArrayRank);

    /// <summary>The points are one value and its <see cref="JsonInput.WrappedForm"/>.</summary>
    public bool IsTwoForms => _points is [var value, var other] && other.Equals(JsonInput.WrappedForm(value));

    public static IntervalFilter AnyOf(FieldPath path, BsonValue[] values)
    {
        var exact = Exactly(path, values); // refuses values that are too deep
        return values.Select(JsonInput.WrappedForm).OfType<BsonValue>().ToArray() is [_, ..] wrapped
            ? Exactly(path, [.. values, .. wrapped])
            : exact;
    }

    public static IntervalFilter Exactly(FieldPath path, BsonValue[] values) =>
        new(path, PointsOf(values, KeyVersion.Second)) { _points = [.. values.Select(value => value.DeepClone())] };

    public IntervalFilter At(FieldPath other) => new(other, intervals) { _points = _points };

    /// <summary>Intervals that contain the key of every matching value in an index of that version.</summary>
    public KeyInterval[] IntervalsIn(KeyVersion version) =>
        version == KeyVersion.Second ? intervals : _points is null ? [intervals[0].Widen(), .. intervals[1..]] : PointsOf(_points, version);

    private static KeyInterval[] PointsOf(IEnumerable<BsonValue> values, KeyVersion version)
    {
        var keys = values.Select(value => KeyBuffer.Encode(value, version)).ToList();
        KeyOrder.SortDistinct(keys);
        return [.. keys.Select(KeyInterval.Point)];
    }

    protected override bool Test(RawValue value)
    {
        if (value.Type == BsonType.Array && !ComparesArrays) return false;
        var key = KeyBuffer.Encode(value);
        for (int low = 0, high = intervals.Length - 1; low <= high;)
        {
            int middle = (low + high) >>> 1, side = intervals[middle].Locate(key);
            if (side == 0) return true;
            if (side > 0) low = middle + 1;
            else high = middle - 1;
        }

        return false;
    }
}
