using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <summary>How the versions of <see cref="BucketMapping"/> differ, and how a file tells its own.</summary>
internal sealed record Mapping(BucketMapping Version, bool IsNative)
{
    public const BucketMapping Newest = BucketMapping.Version3;

    /// <summary>In the file's byte, beside the version.</summary>
    private const byte NativeFlag = 0x80, UnsettledFlag = 0x40;

    private static readonly BucketOptions NoOptions = new();

    /// <summary>Public fields, a member named Id and the attributes of MongoDB.Bson count, and a write must not lose a member.</summary>
    public bool FollowsModel => Version >= BucketMapping.Version2;

    /// <summary>All that would change a working call of an earlier release: generated numbers, defaults, markers and checks.</summary>
    public bool IsStrict => Version >= BucketMapping.Version3;

    /// <summary>With Version1: the file is from 0.2.0, but the program may not be. With Version3: a conversion has not ended.</summary>
    public bool IsUnsettled { get; init; }

    /// <summary>Version2 without what release 0.4.0 has added to it: defaults in filters, type markers and checks of writes.</summary>
    public bool IsOf030 { get; init; }

    /// <summary>If an option has put Version3 on a file of another mapping: the documents that may have an id beside their _id.</summary>
    public IEnumerable<BsonDocument> WithGeneratedIds { get; init; } = [];

    /// <summary>The file's documents, which show how its types were stored.</summary>
    public IEnumerable<BsonDocument> Documents { get; init; } = [];

    public byte Mark => (byte)((byte)Version | (IsNative ? NativeFlag : 0) | (IsUnsettled ? UnsettledFlag : 0));

    /// <summary>The version is 0 if none is recorded.</summary>
    public static Mapping Read(byte mark) =>
        new((BucketMapping)(mark % UnsettledFlag), (mark & NativeFlag) != 0) { IsUnsettled = (mark & UnsettledFlag) != 0 };

    /// <summary>The mapping that an open file uses.</summary>
    public static Mapping Of(Catalog catalog, BucketOptions options)
    {
        var recorded = Read(catalog.Recorded);
        if (options.ResultsOf030) return new(BucketMapping.Version2, recorded.IsNative) { IsOf030 = true };
        if (options.Mapping is { } chosen) return new(chosen, recorded.IsNative);
        if (options.NativeValues && recorded.IsUnsettled) return new(BucketMapping.Version2, false);
        if (catalog.Recorded != 0) return recorded;
        // Release 0.4.0 records a mapping with every write.
        if (catalog.HasNewIndex) return new(BucketMapping.Version2, false) { IsOf030 = catalog.DocumentRoot != 0 };
        return options.NativeValues ? new(BucketMapping.Version2, false) : new(BucketMapping.Version1, false) { IsUnsettled = true };
    }

    /// <summary>What a write under this mapping records. Only a conversion changes what is recorded of stored documents.</summary>
    public byte LabelOf(Catalog catalog)
    {
        var own = Of(catalog, NoOptions);
        if (own.IsOf030 && (IsOf030 || (IsStrict && catalog.Counters.Documents > 0))) return 0;
        bool isKnown = catalog.Recorded != 0 && !own.IsUnsettled;
        return catalog.Counters.Documents > 0 && (isKnown || IsStrict) ? own.Mark : Mark;
    }

    public static BucketException Doubt(Type type, string field) => BucketException.Invalid(
        $"the file is from release 0.2.0, but does not show that {type.Name}'s public field {field} is to be left out. "
        + "Set BucketOptions.Mapping to Version2 to load and store public fields, or to Version1 to leave them out");

    /// <summary>Whether the file has objects with these members, and none of them has one of the fields.</summary>
    public bool LeavesOut(string[] members, string[] fields) => (
        from stored in Documents.SelectMany(ObjectsIn)
        let names = stored.Names.Except([RawBson.IdName, "$type", .. fields]).ToHashSet()
        where names.SetEquals(members)
            || (names.Intersect(members).Count() > 1 && (names.IsSubsetOf(members) || names.IsSupersetOf(members)))
        select fields.Any(stored.Contains)).Distinct().Take(2).ToList() is [false];

    /// <summary>Whether an id member whose field is null, zero or empty is loaded from _id, as one without a field always is.</summary>
    public bool FillsUnsetId(bool isObjectId) => isObjectId ? Version == BucketMapping.Version2 : FollowsModel;

    private static IEnumerable<BsonDocument> ObjectsIn(BsonValue value) => value is BsonDocument document
        ? document.Values.SelectMany(ObjectsIn).Append(document)
        : (value as BsonArray ?? []).SelectMany(ObjectsIn);
}
