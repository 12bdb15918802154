namespace Cluster.Buckets.Tests.Queries;

/// <summary>Random input in MongoDB's spelling, some of it invalid. Fields have a usual type, so that many conditions match.</summary>
/// <param name="oddPercent">How often a value has any type and shape instead.</param>
internal sealed class MongoInputs(Random random, int oddPercent)
{
    private static readonly string[] Roots = ["n", "s", "t", "d", "l"];

    private static readonly string[] Atoms =
    [
        "a", "a", "a", "b", "b", "B", "é", "k", "σ", "😀", "1", " ", ".", ".", @"\.", @"\d", @"\D", @"\w", @"\W", @"\s", @"\S", @"\n",
        "[ab]", "[^a]", "[a-z]", @"[^\W1]", "[]a-]", "[à-ü]", @"\p{L}", @"\P{Nd}", @"\x61", @"\x{1F600}",
    ];

    private bool IsOdd => random.Next(100) < oddPercent;

    public T Pick<T>(params T[] options) => options[random.Next(options.Length)];

    public string Path() => IsOdd
        ? Pick("l.0.x", "t.0", "t.1", "n.x", "t.x", "d.x.y", "l.x.y", "z.x", "l.1")
        : Pick("n", "n", "s", "s", "t", "t", "d.x", "d.y", "l.x", "l.y", "l", "d", "z");

    public string[] Fields() => [.. Some(1, 2, Path).Distinct().Select(path => Pick("", "-") + path)];

    public BsonDocument Document(int id) => new BsonDocument("_id", id).AddRange(Members(Roots));

    public BsonDocument Filter() => Filter(Path, 0);

    public BsonDocument Update()
    {
        var update = new BsonDocument();
        foreach (var (name, path, operand) in Some(1, Pick(1, 3), Step))
            update[name] = update.GetValue(name, new BsonDocument()).AsBsonDocument.Set(path, operand);
        return update;
    }

    private (string, string, BsonValue) Step()
    {
        string any = IsOdd ? Path() : Pick("n", "s", "t", "d.x", "d.y", "z", "w.x"), list = IsOdd ? Path() : Pick("t", "t", "l", "l", "u");
        return random.Next(14) switch
        {
            0 => ("$set", any, Value(any)),
            1 => (Pick("$set", "$setOnInsert"), any, Value(any)),
            2 => ("$unset", any, ""),
            3 or 4 => ("$inc", IsOdd ? Path() : Pick("n", "n", "d.x", "z"), Value("n")),
            5 => (Pick("$min", "$max"), any, Value(any)),
            6 => (Pick("$push", "$addToSet"), list, Element(list)),
            7 or 8 => ("$push", list, new BsonDocument
            {
                { "$slice", Count(), random.Next(3) == 0 },
                { "$each", Elements(list) },
                { "$position", Count(), random.Next(3) == 0 },
                { "$sort", list == "l" ^ IsOdd ? new BsonDocument(Member(), Pick(1, -1)) : Pick<BsonValue>(1, -1), random.Next(3) == 0 },
            }),
            9 => ("$addToSet", list, new BsonDocument("$each", Elements(list))),
            10 => Pick<(string, string, BsonValue)>(("$pop", list, IsOdd ? Count() : Pick(1, -1)), ("$pullAll", list, Elements(list))),
            11 => ("$pull", list, Element(list)),
            _ => ("$pull", list, ElementTest(list, 1)),
        };
    }

    private BsonDocument Filter(Func<string> paths, int depth)
    {
        var filter = new BsonDocument();
        foreach (string path in Some(1, Pick(1, 2), paths))
        {
            if (depth < 2 && random.Next(6) == 0)
                filter[Pick("$or", "$or", "$and", "$nor")] = new BsonArray(Some(1, 3, () => Filter(paths, depth + 1)));
            else filter[path] = random.Next(5) == 0 ? Option(path) : Conditions(path, depth);
        }

        return filter;
    }

    private BsonDocument Conditions(string path, int depth) =>
        random.Next(5) == 0 ? Condition(path, depth).Merge(Condition(path, depth)) : Condition(path, depth);

    private BsonDocument Condition(string path, int depth) => random.Next(14) switch
    {
        < 5 when path[^1] is 's' or 'y' || IsOdd => new() { { "$regex", PatternText(0) }, { "$options", Options() } },
        < 4 when depth < 3 && (path is "t" or "l" || IsOdd) => new("$elemMatch", ElementTest(path, depth + 1)),
        4 when path is "t" or "l" || IsOdd => new("$size", IsOdd ? Count() : random.Next(3)),
        5 when depth < 2 && path == "l" =>
            new("$all", new BsonArray(Some(1, 2, () => new BsonDocument("$elemMatch", ElementTest(path, depth + 1))))),
        6 or 7 => new(Pick("$in", "$in", "$nin", "$all"), new BsonArray(Some(IsOdd ? 0 : 1, 3, () => Option(path)))),
        8 => new("$exists", Pick<BsonValue>(true, false, 1, 0)),
        9 when depth < 3 => new("$not", IsOdd ? Option(path) : Conditions(path, depth + 1)),
        _ => new(Pick("$eq", "$ne", "$lt", "$lte", "$gt", "$gte"), Operand(path)),
    };

    private BsonDocument ElementTest(string path, int depth) => path == "l" ^ IsOdd ? Filter(Member, depth) : Conditions("n", depth);

    private BsonValue Option(string path) =>
        path[^1] is 's' or 'y' && random.Next(3) == 0 ? new BsonRegularExpression(PatternText(0), Options()) : Operand(path);

    private BsonValue Operand(string path) => random.Next(12) switch { 0 => BsonNull.Value, 1 => Value(path), _ => Element(path) };

    private string Options() => Pick("", "", "", "i", "i", "m", "s", "x", "ims");

    private string PatternText(int depth) => Pick("", "", "^") + string.Concat(Some(1, 3, () => random.Next(12) switch
    {
        0 => Pick("^", "$", "$", @"\b", @"\B", @"\A", @"\z", @"\Z", "|", "(?i)"),
        1 when depth < 2 => $"({Pick("", "?:", "?i:", "?-i:")}{PatternText(depth + 1)}|{Pick("", PatternText(depth + 1))}){Repeat()}",
        2 when IsOdd => Pick("(", ")", "[", "*", "{", "{2,1}", "{,2}", "(?=a)", @"\1", "[[:alpha:]]", "[:a:]", "a++", "#", @"\"),
        _ => Pick(Atoms) + Repeat(),
    }));

    private string Repeat() => random.Next(3) > 0 ? "" : Pick("*", "+", "?", "*?", "{2}", "{0,2}", "{1,}");

    private BsonValue Count() => IsOdd ? Pick<BsonValue>(1.5, 2.0, 1L, "1", BsonNull.Value) : random.Next(-3, 4);

    private string Member() => Pick("x", "y");

    private BsonDocument Members(params string[] names) =>
        new(names.Where(_ => random.Next(7) > 0).Select(name => new BsonElement(name, Value(name))));

    private BsonValue Value(string path) => IsOdd ? Odd() : path is "t" or "l" ? Elements(path) : Element(path);

    private BsonArray Elements(string path) => new(Some(0, 3, () => Element(path)));

    private BsonValue Element(string path) =>
        IsOdd ? Odd() : path[^1] switch { 's' or 'y' => Text(), 'd' or 'l' => Members("x", "y"), _ => Number() };

    private BsonValue Odd() => random.Next(10) switch
    {
        0 => BsonNull.Value,
        1 => Pick<BsonValue>(true, false, new BsonDateTime(-5), new BsonDateTime(5), ObjectId.Empty, new BsonTimestamp(1, 2)),
        2 => Pick<BsonValue>(double.NaN, double.NegativeInfinity, -0.0, int.MaxValue, long.MaxValue, long.MaxValue - 1, 1e300),
        3 => Pick<BsonValue>(new byte[] { 2 }, new byte[] { 1, 1 }, new string('a', 600), new string('a', 600) + "b", new string('a', 505)),
        4 or 5 => Elements(Pick("t", "l", "s")),
        6 => Members(Pick<string[]>(["x", "y"], ["y", "x"], ["0"])),
        7 => Text(),
        _ => Number(),
    };

    private string Text() => string.Concat(Some(0, 3, () =>
        Pick(Pick("a", "b"), Pick("a", "A", "B", "é", "É", "\u212A", "ς", "😀", "1", "٣", " ", "\u00A0", ".", "\n", "\r", "\0"))));

    private BsonValue Number() =>
        Pick<BsonValue>(random.Next(-1, 4), random.Next(3), (long)random.Next(3), random.Next(-2, 6) / 2.0, random.Next(5) * 0.50m);

    private List<T> Some<T>(int least, int most, Func<T> next) =>
        [.. Enumerable.Range(0, random.Next(least, most + 1)).Select(_ => next())];
}
