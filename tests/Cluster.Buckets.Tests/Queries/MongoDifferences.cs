using Cluster.Buckets.Tests.Support;

namespace Cluster.Buckets.Tests.Queries;

/// <summary>Recognizes the rows of "Differences from MongoDB" in docs/design/buckets.md. Null if none applies.</summary>
internal static class MongoDifferences
{
    private const string Order = "order of documents and binary data";
    private const string Positions = "positions in paths";
    private const string WithoutDocuments = "arrays without documents";

    /// <summary>What may be refused although MongoDB answers.</summary>
    public static string? OfRefusal(string message) => Array.Find(
        ["invalid pattern", "the Array on that path has no place", "overflows", "the filter of the upsert fixes"], message.Contains);

    /// <summary>What may be answered although MongoDB refuses.</summary>
    public static string? OfMongoError(string message, BsonDocument? update) =>
        message.Contains("parallel arrays") ? "sort by two arrays"
        : message.Contains("Ambiguous field name") ? Positions
        : message.Contains("would create a conflict") && OnlySets(update!) ? "order of $set and $unset" : null;

    /// <summary>For one operator and one document on which the two disagree.</summary>
    public static string? OfCondition(string path, BsonValue condition, BsonValue document)
    {
        var stored = document.AsBsonDocument.GetValue(path.Split('.')[0], BsonNull.Value);
        return OfPath(path, document, Parts(condition).Contains(BsonNull.Value)) ?? OfBounds(condition, stored);
    }

    /// <summary>For two documents that the two put in different orders.</summary>
    public static string? OfSort(string path, BsonValue a, BsonValue b)
    {
        BsonArray first = [.. At(a, path.Split('.'))], second = [.. At(b, path.Split('.'))];
        return first.Concat(second).Contains(new BsonArray())
            ? "empty arrays in a sort"
            : OfOrder(first, second) ?? OfPath(path, a, seesNull: true) ?? OfPath(path, b, seesNull: true);
    }

    /// <summary>For one of two such documents, whose key MongoDB builds element by element.</summary>
    public static string? OfSortKey(IEnumerable<string> paths, BsonValue document)
    {
        var crossed = (from names in paths.Select(path => path.Split('.'))
                       from depth in Enumerable.Range(1, names.Length - 1)
                       from array in At(document, names[..depth]).OfType<BsonArray>()
                       where array.Count > 1 && !char.IsDigit(names[depth][0])
                       select array).ToList();
        return crossed.Exists(array => !array.All(item => item.IsBsonDocument)) ? "sort through a mixed array" : null;
    }

    public static string? OfUpsert(BsonDocument filter) =>
        Parts(filter.GetValue("$or", BsonNull.Value)).Contains(new BsonDocument("$in", new BsonArray())) ? "impossible branch" : null;

    /// <summary>For the two results of updating one document.</summary>
    public static string? OfUpdate(BsonDocument update, BsonValue ours, BsonValue theirs, bool isNew)
    {
        if (new Answer(ByName(ours)).IsSame(new(ByName(theirs))))
            return isNew ? "order of an upsert's fields" : OnlySets(update) ? "order of $set and $unset" : null;
        return (from step in update
                from field in step.Value.AsBsonDocument
                let a = new BsonArray(At(ours, field.Name.Split('.')))
                let b = new BsonArray(At(theirs, field.Name.Split('.')))
                where !new Answer(a).IsSame(new(b))
                select step.Name switch
                {
                    "$min" or "$max" => OfOrder(a, b),
                    "$push" when (field.Value as BsonDocument)?.GetValue("$sort", null) is { } sort => sort is BsonDocument key
                        ? OfOrder(new BsonArray(At(a[0], [.. key.Names])), new BsonArray(At(b[0], [.. key.Names])))
                        : OfOrder(a, b),
                    "$pull" => OfBounds(field.Value, a.AddRange(b)),
                    _ => null,
                }).Order().FirstOrDefault();
    }

    public static string? OfPath(string path, BsonValue document, bool seesNull)
    {
        string[] names = path.Split('.');
        for (int i = 1; i < names.Length; i++)
        {
            foreach (var array in At(document, names[..i]).OfType<BsonArray>())
            {
                if (char.IsDigit(names[i][0]) && (seesNull || array.Any(item => item.IsBsonArray || At(item, [names[i]]).Any())))
                    return Positions;
                if (seesNull && !array.Any(item => item.IsBsonDocument)) return WithoutDocuments;
            }
        }

        return null;
    }

    private static string? OfBounds(BsonValue condition, BsonValue stored)
    {
        BsonArray bounds = [.. Parts(condition).OfType<BsonDocument>().SelectMany(test => test)
            .Where(test => test.Name is "$lt" or "$lte" or "$gt" or "$gte").Select(test => test.Value)];
        bool hasNaN = bounds.Concat(Parts(stored)).Any(value => value is BsonDouble { Value: double.NaN });
        return hasNaN && bounds.Any(bound => bound.IsNumeric) ? "NaN" : OfOrder(bounds, stored);
    }

    private static string? OfOrder(BsonValue a, BsonValue b) =>
        Parts(a).Any(part => part is BsonDocument or BsonBinaryData && Parts(b).Any(own => own.BsonType == part.BsonType)) ? Order : null;

    private static bool OnlySets(BsonDocument update) => update.Names.All(name => name is "$set" or "$unset");

    private static BsonValue ByName(BsonValue value) => value switch
    {
        BsonDocument fields => new BsonDocument(fields.Names.Order().Select(name => new BsonElement(name, ByName(fields[name])))),
        BsonArray items => new BsonArray(items.Select(ByName)),
        _ => value,
    };

    private static IEnumerable<BsonValue> At(BsonValue value, string[] names) => NaiveQueries.At(value, names).OfType<BsonValue>();

    private static IEnumerable<BsonValue> Parts(BsonValue value) =>
        ((value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []).SelectMany(Parts).Append(value);
}
