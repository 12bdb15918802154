using MongoDB.Bson;

namespace Cluster.Twins.Documents.Pairs;

/// <summary>What the two versions share: their collection, and its documents as they were stored after the last write.</summary>
internal sealed class Pair(Run run, string collection, string place, string change)
{
    public string Collection => collection;

    /// <summary>By number.</summary>
    public SortedDictionary<int, BsonDocument> Documents { get; } = [];

    public int LastNumber { get; set; }

    /// <summary>Stands for all stored values. Only a step in the same state is compared with the last release.</summary>
    public string State => Run.Digest(string.Join(' ', Documents.Values));

    /// <summary>The values that only one of the versions knows, and the subclass, by their paths.</summary>
    public static IEnumerable<string> OwnMembersOf(BsonValue value, string path = "") => value switch
    {
        BsonDocument fields => fields.SelectMany(field => field.Name.StartsWith("only", StringComparison.Ordinal) || field.Name == "$type"
            ? [$"{path}.{field.Name}={field.Value}"]
            : OwnMembersOf(field.Value, $"{path}.{field.Name}")),
        BsonArray items => items.SelectMany((item, position) => OwnMembersOf(item, $"{path}.{position}")),
        _ => [],
    };

    public void Compare(string call, string expected, Outcome outcome, string tally) => run.Compare(
        $"{place}, {change}: {call}", expected, outcome.Result, outcome.Message, tally,
        meetsMisreadValues: outcome.Message?.Contains("has name in another form or spelling") == true
            && Documents.Values.Any(document => document.Contains("Name")));
}
