namespace Cluster.Buckets.Tests.Support;

/// <summary>The documented meaning of filters and sorts, on decoded documents and without encoded keys.</summary>
internal static class NaiveQueries
{
    public static readonly Comparer<BsonValue> Order = Comparer<BsonValue>.Create(Compare);

    public static bool Matches(BsonDocument document, BsonValue filter) => filter.AsBsonDocument.All(part => part.Name switch
    {
        "$and" => part.Value.AsBsonArray.All(branch => Matches(document, branch)),
        "$or" => part.Value.AsBsonArray.Any(branch => Matches(document, branch)),
        "$nor" => !part.Value.AsBsonArray.Any(branch => Matches(document, branch)),
        _ => part.Value.AsBsonDocument.All(test => Holds([.. At(document, part.Name.Split('.'))], test.Name, test.Value)),
    });

    public static int Compare(BsonDocument a, BsonDocument b, string sort)
    {
        string[] fields = sort.Split(',');
        var order = Comparer<BsonValue[]>.Create((x, y) =>
            fields.Select((field, i) => (field[0] == '-' ? -1 : 1) * Compare(x[i], y[i])).FirstOrDefault(sign => sign != 0));
        return order.Compare(SortRows(a, fields).Min(order), SortRows(b, fields).Min(order));
    }

    /// <summary>A row for each document in c, the only array that the random paths enter by a name.</summary>
    private static IEnumerable<BsonValue[]> SortRows(BsonDocument document, string[] fields) =>
        from one in (document.GetValue("c", null) as BsonArray ?? []).OfType<BsonDocument>()
            .Select(element => new BsonDocument("c", element)).DefaultIfEmpty(document)
        select Array.ConvertAll(fields, field => SortValue(field.TrimStart('-') is ['c', '.', >= 'a', ..] ? one : document, field));

    private static BsonValue SortValue(BsonDocument document, string field)
    {
        var values = At(document, field.TrimStart('-').Split('.'))
            .SelectMany(value => (value as BsonArray ?? [value ?? BsonNull.Value]).DefaultIfEmpty(BsonNull.Value));
        return (field[0] == '-' ? values.Max(Order) : values.Min(Order)) ?? BsonNull.Value;
    }

    public static IEnumerable<BsonValue?> At(BsonValue value, string[] path) => value switch
    {
        _ when path.Length == 0 => [value],
        BsonDocument document when document.Contains(path[0]) => At(document[path[0]], path[1..]),
        BsonArray array when int.TryParse(path[0], out int position) => position < array.Count ? At(array[position], path[1..]) : [null],
        BsonArray array => array.OfType<BsonDocument>().SelectMany(element => At(element, path)).DefaultIfEmpty(),
        _ => [null],
    };

    private static bool Holds(BsonValue?[] values, string name, BsonValue operand) => name switch
    {
        "$exists" => values.Any(value => value is not null) == operand.AsBoolean,
        "$notExists" => values.All(value => value is null) == operand.AsBoolean,
        "$ne" => !Holds(values, "$eq", operand),
        "$nin" => !Holds(values, "$in", operand),
        _ => values.Concat(values.OfType<BsonArray>().SelectMany(array => array))
            .Any(value => Holds(value ?? BsonNull.Value, name, operand)),
    };

    private static bool Holds(BsonValue value, string name, BsonValue operand) => name switch
    {
        "$in" => operand.AsBsonArray.Any(option => Compare(value, option) == 0),
        "$between" => Holds(value, "$gt", operand[0]) && Holds(value, "$lt", operand[1]),
        _ when Rank(value) != Rank(operand) => false,
        "$startsWith" => value.AsString.StartsWith(operand.AsString, StringComparison.Ordinal),
        "$endsWith" => value.AsString.EndsWith(operand.AsString, StringComparison.Ordinal),
        _ => (name, Compare(value, operand)) is ("$eq", 0) or ("$lt", < 0) or ("$lte", <= 0) or ("$gt", > 0) or ("$gte", >= 0),
    };

    private static BsonArray Flat(BsonValue document) => [.. document.AsBsonDocument.SelectMany(part => new[] { part.Name, part.Value })];

    private static int Rank(BsonValue value) => Array.IndexOf(
        [BsonType.Null, BsonType.Double, BsonType.String, BsonType.Document, BsonType.Array, BsonType.Boolean, BsonType.DateTime],
        value.IsNumeric ? BsonType.Double : value.BsonType);

    private static int Compare(BsonValue a, BsonValue b) => a switch
    {
        _ when Rank(a) != Rank(b) => Rank(a) - Rank(b),
        { IsNumeric: true } => a.ToDecimal().CompareTo(b.ToDecimal()),
        BsonString text => string.CompareOrdinal(text.Value, b.AsString),
        BsonArray array => array.Zip(b.AsBsonArray, Compare).FirstOrDefault(order => order != 0, array.Count - b.AsBsonArray.Count),
        BsonDocument => Compare(Flat(a), Flat(b)),
        _ => a.CompareTo(b),
    };
}
