using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Matches everything, but fails on a single value that does not compare with the sample.</summary>
internal sealed class TypeCheck(FieldPath path, BsonValue sample) : ValueFilter(path)
{
    public const string Operator = "$checkType";

    private readonly byte _rank = KeyBuffer.Encode(sample)[0];

    public bool IsRefusal => sample is BsonJavaScript;

    /// <summary>A filter that fails on every document.</summary>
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
            + "check the converters, or convert the stored values");
    }
}
