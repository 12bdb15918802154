using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>A compiled condition. It reads BSON bytes and allocates nothing.</summary>
internal abstract class Filter
{
    public abstract bool Matches(ReadOnlySpan<byte> document);
}

internal sealed class AndFilter(List<Filter> parts) : Filter
{
    public List<Filter> Parts => parts;

    public override bool Matches(ReadOnlySpan<byte> document)
    {
        foreach (var part in parts)
            if (!part.Matches(document)) return false;
        return true;
    }
}

internal sealed class OrFilter(AndFilter[] branches) : Filter
{
    public AndFilter[] Branches => branches;

    public override bool Matches(ReadOnlySpan<byte> document)
    {
        foreach (var branch in branches)
            if (branch.Matches(document)) return true;
        return false;
    }
}

internal sealed class NotFilter(Filter inner) : Filter
{
    public override bool Matches(ReadOnlySpan<byte> document) => !inner.Matches(document);
}

internal sealed class ExistsFilter(FieldPath path) : Filter, IValueTest
{
    public override bool Matches(ReadOnlySpan<byte> document) => path.Any(RawValue.Document(document), this);

    public bool Accepts(RawValue value) => value.Exists;
}

/// <summary>Matches if a value at the path passes the test, or an element of it. A missing field counts as null.</summary>
internal abstract class ValueFilter(FieldPath path) : Filter, IValueTest
{
    public FieldPath Path => path;

    public bool MatchesNull => Test(new RawValue(BsonType.Null, []));

    public override bool Matches(ReadOnlySpan<byte> document) => path.Any(RawValue.Document(document), this);

    public bool Accepts(RawValue value)
    {
        if (!value.Exists) return MatchesNull;
        if (value.Type != BsonType.Array) return Test(value);
        foreach (var element in value)
            if (Test(element)) return true;
        return Test(value);
    }

    protected abstract bool Test(RawValue value);
}

internal sealed class SuffixFilter(FieldPath path, byte[] suffix) : ValueFilter(path)
{
    protected override bool Test(RawValue value) => value.Type == BsonType.String && value.Text.EndsWith(suffix);
}

/// <param name="intervals">One interval within a type, or any number of ascending points.</param>
internal sealed class IntervalFilter(FieldPath path, params KeyInterval[] intervals) : ValueFilter(path)
{
    private BsonValue[]? _points;

    public bool IsPoints => intervals is [] or [{ IsPoint: true }, ..];

    /// <summary>An index has the elements of an array, not the array itself.</summary>
    public bool ComparesArrays { get; } = Array.Exists(intervals, interval => interval.Low[0] == KeyBuffer.ArrayRank);

    public static IntervalFilter AnyOf(FieldPath path, IEnumerable<BsonValue> values) =>
        new(path, PointsOf(values, KeyVersion.Second)) { _points = [.. values.Select(value => value.DeepClone())] };

    /// <summary>Intervals that contain the key of every matching value in an index of that version.</summary>
    public KeyInterval[] IntervalsIn(KeyVersion version) =>
        version == KeyVersion.Second ? intervals : _points is null ? [intervals[0].Widen()] : PointsOf(_points, version);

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
