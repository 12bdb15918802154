using MongoDB.Bson;

namespace Cluster.Buckets.Commands;

/// <summary>The JSON object of a command. It rejects names that nothing has read, so that a typing error cannot widen a query.</summary>
internal sealed class BucketArguments(BsonDocument values)
{
    private readonly List<string> _known = [];

    public bool Has(string name) => values.Contains(name);

    public BsonValue Required(string name) => Optional(name) ?? throw BucketException.Invalid(
        name == "filter" ? "\"filter\" is required; {} matches every document" : $"\"{name}\" is required");

    public BsonDocument Document(string name) => JsonInput.AsDocument(Required(name), name);

    public List<BsonDocument> Documents(string name) =>
        [.. (Required(name) as BsonArray ?? throw Needs(name, "an array"))
            .Select(item => JsonInput.AsDocument(item, $"each of the {name}"))];

    public string Text(string name) => (Required(name) as BsonString ?? throw Needs(name, "a string")).Value;

    public bool Flag(string name) => Optional(name) is { } value && (value as BsonBoolean ?? throw Needs(name, "true or false")).Value;

    public long? Number(string name) => Optional(name) is not { } value ? null
        : value is BsonInt32 or BsonInt64 && value.ToInt64() >= 0 ? value.ToInt64() : throw Needs(name, "a whole number, at least 0");

    public TimeSpan Seconds(string name) => Number(name) is { } seconds and <= long.MaxValue / TimeSpan.TicksPerSecond
        ? TimeSpan.FromSeconds(seconds)
        : throw Needs(name, "a number of seconds, for at most 29,000 years");

    public ChangeCursor? Cursor(string name) => Optional(name) is { } value
        ? ChangeCursor.TryParse(value.ToString()!) ?? throw Needs(name, "the cursor or the sequence of a change")
        : null;

    /// <summary>Null if the command means the bucket's own documents.</summary>
    public string? Collection() => Optional(CollectionCommands.Argument) switch
    {
        null => null,
        BsonString { Value: var name } when CollectionList.IsName(name) || CollectionList.IsStaged(name) => name,
        _ => throw Needs(CollectionCommands.Argument, $"a name of {CollectionList.NameRule}"),
    };

    public BucketQuery Query(bool needsFilter) => Selection(needsFilter) with
    {
        Collection = Collection(),
        Sort = Fields("sort") is { } sort ? string.Join(',', sort) : null,
        Offset = Number("offset") ?? 0,
        Limit = Number("limit"),
        Pick = Fields("pick"),
        Omit = Fields("omit"),
        Hint = Fields("hint") is { } hint ? string.Join(',', hint) : null,
    };

    public void RejectUnknown()
    {
        if (values.Names.Except(_known).FirstOrDefault() is { } name)
            throw BucketException.Unknown(
                $"argument \"{name}\"; expected {string.Join(", ", _known.Distinct().DefaultIfEmpty("none"))}");
    }

    private static BucketException Needs(string name, string what) => BucketException.Invalid($"\"{name}\" must be {what}");

    private BucketQuery Selection(bool needsFilter) => !values.Contains("filter") && values.Contains("byId")
        ? BucketQuery.ById(Required("byId"))
        : new(needsFilter || Optional("filter") is not null ? Document("filter") : []);

    private string[]? Fields(string name) => Optional(name) switch
    {
        null => null,
        BsonString text => text.Value.Split(',', StringSplitOptions.TrimEntries),
        BsonArray array when array.All(item => item.IsString) => [.. array.Select(item => item.AsString)],
        _ => throw Needs(name, name == "sort" ? "fields in the form \"city,-age\"" : "fields in the form \"city,age\""),
    };

    public BsonValue? Optional(string name)
    {
        _known.Add(name);
        return values.TryGetValue(name, out var value) && !value.IsBsonNull ? value : null;
    }
}
