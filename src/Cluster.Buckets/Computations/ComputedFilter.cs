using MongoDB.Bson;

namespace Cluster.Buckets.Computations;

internal sealed class ComputedFilter(Computation test) : Filter
{
    public BsonValue Program => test.Program;

    public override bool Matches(RawValue root) => test.Of(RawBson.Decode(root)) == BsonBoolean.True;
}

/// <summary>Matches everything, and says what a document sorts by if it lacks a field of the sort.</summary>
internal sealed class SortDefaults(BsonDocument fields, FilterParser filters) : Filter
{
    public const string Operator = "$sortDefaults";

    /// <summary>Begins the name of a field that no document has, so that its default is the key of all.</summary>
    public const string ComputedMark = "(computed";

    private readonly Dictionary<string, Computation> _values =
        fields.ToDictionary(own => own.Name, own => new Computation(own.Value, filters));

    public Computation? Of(FieldPath path) => _values.GetValueOrDefault(path.Text);

    public override bool Matches(RawValue root) => true;
}
