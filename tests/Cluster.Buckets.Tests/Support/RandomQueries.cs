namespace Cluster.Buckets.Tests.Support;

/// <param name="plain">Leave out arrays and long strings, with which an index cannot sort.</param>
internal sealed class RandomQueries(Random random, bool plain)
{
    public string Fields() =>
        string.Join(',', Enumerable.Range(0, random.Next(1, 3)).Select(_ => Path()).Distinct().Select(path => Pick("", "-") + path));

    public BsonDocument Document(int id)
    {
        var document = new BsonDocument { ["_id"] = id, ["count"] = 0, ["pad"] = new string('p', Pick(0, 0, 50, 900, 4000, 17_000)) };
        foreach (string name in new[] { "a", "b", "c" })
            if (random.Next(5) > 0) document[name] = Value();
        if (random.Next(3) == 0) document["c"] = plain ? Nested() : Array(0, Nested);
        return document;
    }

    public BsonValue Value() => random.Next(12) switch
    {
        0 => BsonNull.Value,
        1 => Pick<BsonValue>(true, false, new BsonDateTime(-5), new BsonDateTime(5)),
        2 => Nested(),
        3 or 4 when !plain => Array(0, Value),
        < 8 => Text(),
        _ => Number(),
    };

    public BsonDocument Filter(int depth = 0)
    {
        var filter = new BsonDocument();
        for (int parts = Pick(0, 1, 1, 1, 2, 2); parts > 0; parts--)
        {
            if (depth < 2 && random.Next(5) == 0) filter[Pick("$or", "$or", "$and", "$nor")] = Array(1, () => Filter(depth + 1));
            else filter[Path()] = random.Next(4) == 0 ? Condition().Merge(Condition()) : Condition();
        }

        return filter;
    }

    private BsonDocument Nested() => new(Pick<string[]>(["x"], ["y"], ["x", "y"]).Select(name => new BsonElement(name, Value())));

    private BsonDocument Condition() => random.Next(9) switch
    {
        0 => new(Pick("$in", "$in", "$nin"), Array(0, Value)),
        1 => new("$between", Pick<BsonArray>([Number(), Number()], [Text(), Text()])),
        2 => new(Pick("$startsWith", "$endsWith"), Text()),
        3 => new(Pick("$exists", "$notExists"), Pick(true, false)),
        _ => new(Pick("$eq", "$eq", "$ne", "$lt", "$lte", "$gt", "$gte"), Value()),
    };

    private BsonArray Array(int least, Func<BsonValue> next) => new(Enumerable.Range(0, random.Next(least, 4)).Select(_ => next()));

    private string Path() => Pick("a", "a", "a", "b", "b", "b", "c", "c.x", "c.x", "c.y", "c.y", "c.x.y", "a.0", "_id");

    private string Text() => new string('a', plain ? 0 : Pick(0, 0, 0, 498, 509, 600)) + Pick("", "a", "ab", "a\0", "b", "é");

    private BsonValue Number() => Pick<BsonValue>(
        random.Next(-2, 3), (long)random.Next(3), random.Next(-3, 4) / 2.0, new BsonDecimal128(1.50m),
        long.MaxValue - random.Next(2), -0.0, Pick(1.5m, -1m) + random.Next(-2, 3) * 1e-20m, long.MaxValue - random.Next(4) / 2m);

    private T Pick<T>(params T[] options) => options[random.Next(options.Length)];
}
