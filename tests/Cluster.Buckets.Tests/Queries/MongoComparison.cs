using Cluster.Buckets.Commands;
using Cluster.Buckets.Queries;

namespace Cluster.Buckets.Tests.Queries;

/// <summary>
/// Runs cases on MongoDB and on buckets with the same documents. A case is a filter and, if both agree on its matches, a use of it.
/// The buckets must always agree with each other.
/// </summary>
internal sealed class MongoComparison(MongoServer mongo, Bucket[] buckets, MongoInputs next, int seed)
{
    public const string Same = "same", Different = "DIFFERENT";

    private static readonly BsonDocument ById = new("_id", 1);

    private readonly SortedDictionary<byte[], BsonDocument> _decoded = new(KeyOrder.Ascending);
    private string _input = "";
    private int _lastId = 100;

    /// <summary>Returns the outcome.</summary>
    public string Run(BsonDocument filter)
    {
        _input = $"seed {seed}, {JsonText.Of(filter, JsonForm.Exact)}";
        var (ours, theirs) = Matches(filter);
        if (ours.Value is not BsonArray matches || !ours.IsSame(theirs)) return Judge("filter", ours, theirs, () => ExplainFilter(filter));
        return next.Pick(0, 0, 1, 1, 2, 3, 3, 3, 4, 4) switch
        {
            1 when matches.Count > 1 => Sort(filter),
            2 when matches.Count > 0 => Distinct(filter, matches),
            >= 3 and var kind => Write(filter, isOne: kind == 4, upsert: matches.Count == 0 || next.Pick(true, false), matches.Count == 0),
            _ => $"{Same}: filter {(matches.Count == 0 ? "without" : "with")} matches",
        };
    }

    private static IEnumerable<BsonElement> Conditions(BsonValue filter) => filter.AsBsonDocument.SelectMany(part =>
        part.Name[0] == '$' ? part.Value.AsBsonArray.SelectMany(Conditions)
        : FilterParser.IsCondition(part.Value) && !part.Value.AsBsonDocument.Contains("$regex")
            ? part.Value.AsBsonDocument.Select(test => new BsonElement(part.Name, new BsonDocument(test)))
            : [part]);

    private static BsonArray Keys(IEnumerable<BsonValue> values) =>
        new(values.Select(value => Convert.ToHexString(KeyBuffer.Encode(value))).Order());

    /// <summary>The filter runs without a sort, which could hide the choice of an index.</summary>
    private (Answer Ours, Answer Theirs) Matches(BsonDocument filter) => (
        Ask(bucket => new BsonArray(bucket.Find<byte[]>(filter).Select(Decode).OrderBy(found => found[0]))),
        mongo.Find(new() { ["filter"] = filter, ["sort"] = ById }));

    /// <summary>Most documents come again and again, and decoding them would take most of the time.</summary>
    private BsonDocument Decode(byte[] bson) => _decoded.TryGetValue(bson, out var known) ? known : _decoded[bson] = RawBson.Decode(bson);

    /// <summary>Every document on which a single condition differs needs its row of the table.</summary>
    private string? ExplainFilter(BsonDocument filter) => (
        from condition in Conditions(filter)
        let both = Matches(new(condition))
        let ours = both.Ours.Value!.AsBsonArray
        let theirs = both.Theirs.Value!.AsBsonArray
        from document in ours.Concat(theirs).GroupBy(found => found[0]).Where(same => same.Count() == 1).Select(same => same.First())
        select MongoDifferences.OfCondition(condition.Name, condition.Value, document) ?? Unexplained(condition, document))
        .Order().FirstOrDefault();

    private string Sort(BsonDocument filter)
    {
        string[] fields = [.. next.Pick(next.Fields(), next.Pick([.. buckets[^1].Status.Indexes]).Fields.Split(',')).Union(["_id"])];
        var query = new BucketQuery(filter) { Sort = string.Join(',', fields), Offset = next.Pick(0, 0, 1), Limit = next.Pick(1, 3, 99) };
        var order = new BsonDocument(fields.Select(field => new BsonElement(field.TrimStart('-'), field[0] == '-' ? -1 : 1)));
        _input += $" sort {query.Sort}";
        var ours = Ask(bucket => new BsonArray(bucket.Find(query)));
        var theirs = mongo.Find(new() { ["filter"] = filter, ["sort"] = order, ["skip"] = query.Offset, ["limit"] = query.Limit });
        return Judge("sort", ours, theirs, () =>
        {
            var all = mongo.Find(new() { ["filter"] = filter, ["sort"] = order }).Value!.AsBsonArray;
            var (a, b) = buckets[0].Find(query with { Offset = 0, Limit = null }).Zip(all).First(pair => pair.First[0] != pair.Second[0]);
            return order.Names.Max(path => MongoDifferences.OfSort(path, a, b))
                ?? MongoDifferences.OfSortKey(order.Names, a) ?? MongoDifferences.OfSortKey(order.Names, b) ?? Unexplained(a, b);
        });
    }

    private string Distinct(BsonDocument filter, BsonArray matches)
    {
        string path = next.Path();
        _input += $" distinct {path}";
        var theirs = mongo.Run("distinct", new() { ["key"] = path, ["query"] = filter }, reply => Keys(reply["values"].AsBsonArray));
        return Judge("distinct", Ask(bucket => Keys(bucket.Distinct(path, filter))), theirs,
            () => matches.Max(document => MongoDifferences.OfPath(path, document, seesNull: false)));
    }

    private string Write(BsonDocument filter, bool isOne, bool upsert, bool inserts)
    {
        if (inserts) filter.Add("_id", ++_lastId);
        var update = next.Update();
        _input += $" update {JsonText.Of(update, JsonForm.Exact)}";
        var (ours, theirs) = isOne ? ModifyOne(filter, update, upsert) : UpdateAll(filter, update, upsert);
        var (ourState, theirState) = Matches([]);
        var documents = ourState.Value!.AsBsonArray;
        if (!ourState.IsSame(theirState))
        {
            mongo.Load(documents);
            if (theirState.Value is BsonArray and [.., var last] && last[0].IsObjectId) return "in the table: impossible upsert filter";
            if (inserts && MongoDifferences.OfUpsert(filter) is { } row) return $"in the table: {row}";
            if (ours.Error is null && theirs.Error is null) (ours, theirs) = (ourState, theirState);
        }

        return Judge(inserts ? "upsert" : isOne ? "find-and-modify" : "update", ours, theirs, update: update, explain: () => documents
            .Zip(theirState.Value!.AsBsonArray).Where(pair => !new Answer(pair.First).IsSame(new(pair.Second)))
            .Select(pair => MongoDifferences.OfUpdate(update, pair.First, pair.Second, inserts) ?? Unexplained(pair.First, pair.Second))
            .Order().FirstOrDefault());
    }

    private (Answer, Answer) UpdateAll(BsonDocument filter, BsonDocument update, bool upsert)
    {
        BsonArray updates = [new BsonDocument { ["q"] = filter, ["u"] = update, ["multi"] = true, ["upsert"] = upsert }];
        return (Command("update", new() { ["filter"] = filter, ["update"] = update, ["upsert"] = upsert }),
            mongo.Run("update", new("updates", updates), reply => reply.Contains("upserted") ? 0L : reply["n"].ToInt64()));
    }

    private (Answer, Answer) ModifyOne(BsonDocument filter, BsonDocument update, bool upsert)
    {
        BsonDocument how = !upsert && next.Pick(true, false)
            ? new("remove", true)
            : new() { ["update"] = update, ["new"] = next.Pick(true, false), ["upsert"] = upsert };
        return (Command("find-and-modify", new(how.Elements) { ["filter"] = filter, ["sort"] = "_id" }),
            mongo.Run("findAndModify", new(how.Elements) { ["query"] = filter, ["sort"] = ById }, reply => reply["value"]));
    }

    private Answer Command(string name, BsonDocument arguments) =>
        Ask(bucket => RawBson.Decode(BucketCommands.Parse(name, arguments)(bucket, default).Single())[0]);

    private Answer Ask(Func<Bucket, BsonValue> run)
    {
        var answers = Array.ConvertAll(buckets, bucket =>
        {
            try
            {
                return new Answer(run(bucket));
            }
            catch (BucketException e) when (e.Error == BucketError.InvalidInput)
            {
                return new Answer(null, e.Message);
            }
        });
        if (!answers.Skip(1).All(answers[0].IsSame)) Assert.Fail($"indexes change {_input}:\n{string.Join<Answer>('\n', answers)}");
        return answers[0];
    }

    private string Judge(string kind, Answer ours, Answer theirs, Func<string?> explain, BsonDocument? update = null)
    {
        if (ours.IsSame(theirs)) return ours.Error is null ? $"{Same}: {kind}" : "refused by both";
        string? reason = ours.Error is not null ? MongoDifferences.OfRefusal(ours.Error)
            : theirs.Error is not null ? MongoDifferences.OfMongoError(theirs.Error, update) : explain();
        return reason is null
            ? $"{Different} {kind}: {_input}; here: {ours.Error ?? "answered"}; MongoDB: {theirs.Error ?? "answered"}"
            : $"{(ours.Error is null ? "in the table" : "refused only here")}: {reason}";
    }

    private string? Unexplained(object a, object b)
    {
        _input += $" at {a} and {b}";
        return null;
    }
}
