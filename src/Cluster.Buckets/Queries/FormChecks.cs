using System.Text;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Matches everything, but fails on a document that has the field only in another case.</summary>
internal sealed class NameCheck(FieldPath path) : Filter, IValueTest
{
    public const string Operator = "$checkName";

    private readonly FieldPath _parent = new(string.Join('.', path.Names[..^1]));
    private readonly byte[] _name = Encoding.UTF8.GetBytes(path.Names[^1]);

    public override bool Matches(RawValue root) => !_parent.Any(root, this);

    public bool Accepts(RawValue value)
    {
        if (!value.IsContainer || value.Field(_name).Exists) return false;
        foreach (var part in value)
        {
            if (value.Type == BsonType.Array) Accepts(part);
            else if (Encoding.UTF8.GetString(part.Name) is var name && name.Equals(path.Names[^1], StringComparison.OrdinalIgnoreCase))
                throw BucketException.Invalid($"the filter tests {path}, but a document calls it {name}; use the stored names in Json");
        }

        return false;
    }
}

/// <summary>Matches everything, but fails on a single value that does not compare with the sample.</summary>
internal sealed class TypeCheck(FieldPath path, BsonValue sample) : ValueFilter(path)
{
    public const string Operator = "$checkType";

    private readonly byte _rank = KeyBuffer.Encode(sample)[0];

    /// <summary>A filter that fails on every document. It does on earlier releases too, which only lack the reason.</summary>
    public static BsonDocument Refusal(string reason) => new(RawBson.IdName, new BsonDocument(Operator, new BsonJavaScript(reason)));

    public override bool Matches(RawValue root) => !base.Matches(root);

    /// <summary>Whether no single value fails it in a document that meets the condition. That must not match null.</summary>
    public bool IsPassedBy(IntervalFilter condition) => sample is not BsonJavaScript
        && (condition.Path.Text == Path.Text
            ? Array.TrueForAll(condition.IntervalsIn(KeyVersion.Second), interval => interval.Low[0] == _rank)
            : condition.Path.Text.StartsWith(Path.Text + ".", StringComparison.Ordinal));

    protected override bool Test(RawValue value)
    {
        if (sample is BsonJavaScript reason) throw BucketException.Invalid(reason.Code);
        if (value.Type == sample.BsonType || value.IsContainer || value.Type == BsonType.Null || KeyBuffer.Encode(value)[0] == _rank)
            return false;
        throw BucketException.Invalid($"the filter tests {Path} as {sample.BsonType}, but a document has it as {value.Type}; "
            + "check NativeValues and the converters, or convert the stored values");
    }
}
