using System.Buffers.Binary;
using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Buckets.Patterns;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

/// <summary>
/// What an index on an expression, or on a part of a collection, has beyond its fields (docs/formats/bucket-computation.md#indexes).
/// It turns a stored document into the one that the index sees. That depends on nothing but the document, so an entry can be found again.
/// </summary>
internal sealed class IndexDefinition
{
    /// <summary>The argument of the command index that has the definition as JSON text.</summary>
    public const string Argument = "definition";

    /// <summary>Begins the name of such an index, which no list of fields does. Earlier releases refuse it.</summary>
    public const string NameMark = "$x => ";

    /// <summary>The list of fields, the programs of the computed ones, the filter of the part, and the checks of forms.</summary>
    public const string Fields = "fields", Computed = "computed", Where = "where", Checks = "checks";

    /// <summary>An optional filter for the documents that have none of the members from which the keys come.</summary>
    public const string Older = "older";

    /// <summary>The flag of a write that may store the key which older documents share, as if it had come before them.</summary>
    public const string BesideOlder = "besideOlder";

    private readonly BsonDocument _parts;

    /// <summary>For a stored definition. Input goes through <see cref="Parse"/>.</summary>
    public IndexDefinition(string name, byte[] bson)
    {
        Name = name;
        Bson = bson;
        _parts = RawBson.Decode(bson);
    }

    public string Name { get; }

    public byte[] Bson { get; }

    public string Text => JsonText.Of(RawValue.Document(Bson), JsonForm.Exact);

    public string FieldList => _parts[Fields].AsString;

    public bool HasOlderKeys => OlderDocuments is not null;

    private Filter? OlderDocuments =>
        field ??= _parts.GetValue(Older, null) is BsonDocument filter ? new FilterParser().Parse(filter) : null;

    private Filter Part => field ??= new FilterParser().Parse(_parts[Where].AsBsonDocument);

    private Filter FormChecks => field ??= new FilterParser().Parse(_parts[Checks].AsBsonDocument);

    private (string Field, Computation Value)[] Computations =>
        field ??= [.. _parts[Computed].AsBsonDocument.Select(own => (own.Name, new Computation(own.Value, new FilterParser())))];

    public static IndexDefinition Parse(string name, string text)
    {
        if (!name.StartsWith(NameMark, StringComparison.Ordinal))
            throw BucketException.Invalid($"the name of an index with a definition begins with '{NameMark}'");
        var parts = JsonInput.ParseDocument(text);
        bool isComplete = parts.ElementCount == (parts.GetValue(Older, null) is BsonDocument ? 5 : 4)
            && parts.GetValue(Fields, null) is BsonString
            && new[] { Computed, Where, Checks }.All(part => parts.GetValue(part, null) is BsonDocument);
        if (!isComplete)
            throw BucketException.Invalid($"\"{Argument}\" needs {Fields}, {Computed}, {Where} and {Checks}, and may have {Older}");
        byte[] bson = RawBson.Encode(parts);
        RawBson.Validate(bson);
        RefuseVaryingFunctions(parts);
        var definition = new IndexDefinition(name, bson);
        _ = (definition.Part, definition.FormChecks, definition.Computations, definition.OlderDocuments); // Each fails if malformed.
        return definition;
    }

    /// <summary>Compares filters or programs. The messages of refusals do not count, because a release may reword them.</summary>
    public static bool AreSame(BsonValue first, BsonValue? second) => (first, second) switch
    {
        (BsonJavaScript, BsonJavaScript) => true,
        (BsonArray a, BsonArray b) => a.Count == b.Count && a.Zip(b, AreSame).All(isSame => isSame),
        (BsonDocument a, BsonDocument b) => a.ElementCount == b.ElementCount && a.Zip(b, AreSame).All(isSame => isSame),
        _ => first.Equals(second),
    };

    /// <summary>The document with the computed fields before its own. Empty if it lies outside the part.</summary>
    public ReadOnlySpan<byte> Apply(ReadOnlySpan<byte> document)
    {
        if (document.IsEmpty) return [];
        try
        {
            var root = RawValue.Document(document);
            Pattern.BeginDocument();
            if (!Part.Matches(root)) return [];
            FormChecks.Matches(root);
            return Computations is [] ? document : WithComputedFields(document);
        }
        catch (BucketException e) when (e.Error == BucketError.InvalidInput)
        {
            var id = RawBson.IdOf(document);
            string message = $"the index {Name} cannot take the document {JsonText.Of(id)}: {e.Message}";
            throw new BucketException(e.Error, message, e) { DocumentId = RawBson.Decode(id) };
        }
    }

    /// <summary>Whether the keys of a view come only from initializers. The class that wrote it could not have chosen others.</summary>
    public bool IsOlder(ReadOnlySpan<byte> view) => !view.IsEmpty && OlderDocuments?.Matches(RawValue.Document(view)) == true;

    /// <summary>Whether the index has every match of a filter. It does if the filter repeats each condition of the part.</summary>
    public bool Covers(BsonDocument? filter)
    {
        var given = ConditionsOf(filter ?? []).ToList();
        return ConditionsOf(_parts[Where].AsBsonDocument).All(own => given.Exists(other => AreSame(own, other)));
    }

    public bool IsSameAs(IndexDefinition other) => AreSame(_parts, other._parts);

    /// <summary>Null for a field that the documents store.</summary>
    public BsonValue? ProgramOf(OrderedField field) => _parts[Computed].AsBsonDocument.GetValue(field.Path.Text, null);

    private static bool AreSame(BsonElement first, BsonElement second) => first.Name == second.Name && AreSame(first.Value, second.Value);

    private static IEnumerable<BsonElement> ConditionsOf(BsonDocument filter) => filter.SelectMany(part =>
        part is { Name: "$and", Value: BsonArray all } ? all.OfType<BsonDocument>().SelectMany(ConditionsOf) : [part]);

    /// <summary>A culture differs between machines, and one of .NET's patterns may time out.</summary>
    private static void RefuseVaryingFunctions(BsonValue part)
    {
        if (part is BsonArray and [BsonString { Value: "culture" }, BsonString, BsonInt32 options]
            && (CompareOptions)options.Value is not (CompareOptions.Ordinal or CompareOptions.OrdinalIgnoreCase))
            throw BucketException.Invalid("an index cannot depend on a culture; compare as Ordinal or OrdinalIgnoreCase");
        if (part is BsonArray and [BsonString { Value: nameof(Regex.IsMatch) }, BsonArray, ..])
            throw BucketException.Invalid("an index cannot use a Regex; store its result in a member");
        foreach (var inner in (part as BsonDocument)?.Values ?? (part as BsonArray)?.Values ?? []) RefuseVaryingFunctions(inner);
    }

    private byte[] WithComputedFields(ReadOnlySpan<byte> document)
    {
        var stored = RawBson.Decode(document.ToArray());
        byte[] computed = RawBson.Encode(new(Computations.Select(own => new BsonElement(own.Field, own.Value.Of(stored)))));
        byte[] joined = [.. computed.AsSpan(..^1), .. document[sizeof(int)..]];
        BinaryPrimitives.WriteInt32LittleEndian(joined, joined.Length);
        return joined;
    }
}
