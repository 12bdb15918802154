using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// A shape says which stored values a member loads from, in a form that a node can test without the class
/// (docs/formats/bucket-computation.md). Loads, filters, updates and unique indexes ask it whether a former field stands in.
/// </summary>
internal static class Shapes
{
    public const string Each = "each", Values = "values", Fields = "fields";

    private const string Names = "names", Text = "text";

    private static readonly BsonType[] Numbers = [BsonType.Int32, BsonType.Int64, BsonType.Double, BsonType.Decimal128];

    private static readonly Dictionary<string, Type> Singles = new[]
    {
        typeof(bool), typeof(char), typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint), typeof(long),
        typeof(ulong), typeof(Int128), typeof(UInt128), typeof(Half), typeof(float), typeof(double), typeof(decimal), typeof(Decimal128),
        typeof(string), typeof(byte[]), typeof(Guid), typeof(ObjectId), typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly),
        typeof(TimeOnly), typeof(TimeSpan), typeof(Uri), typeof(Version),
    }.ToDictionary(type => type.Name);

    public static BsonValue Of(StoredMember member) => Of(member, namesFields: true);

    /// <summary>The shape of all values with the BSON type of this one.</summary>
    public static BsonValue Like(BsonValue value) => (int)value.BsonType;

    /// <summary>The BSON types that a member loads from. A value that is stored as a text or an object needs its own type.</summary>
    /// <param name="inner">The shape of the elements of a list or dictionary, or the shapes of some fields of an object.</param>
    public static BsonValue FormOf(StoredMember member, BsonValue inner)
    {
        var samples = member.ValueType == typeof(Decimal128) ? [] : FormerNames.SamplesOf(member);
        return samples is [] ? true : new BsonArray(samples.SelectMany<BsonValue, BsonValue>(sample => (sample, member.Kind) switch
        {
            ({ IsNumeric: true }, _) => Numbers.Select(type => (BsonValue)(int)type),
            (BsonArray, JsonTypeInfoKind.Enumerable) when inner != BsonBoolean.True => [new BsonDocument(Each, inner)],
            (BsonDocument, JsonTypeInfoKind.Dictionary) when inner != BsonBoolean.True => [new BsonDocument(Values, inner)],
            (BsonDocument, JsonTypeInfoKind.Object) when inner.IsBsonDocument => [new BsonDocument(Fields, inner)],
            (BsonDocument or BsonString, JsonTypeInfoKind.None) when member.ValueType.IsValueType && !member.MayBeText =>
                [OfSingle(member)],
            _ => [Like(sample)],
        }));
    }

    public static bool Fits(BsonValue value, BsonValue shape) => shape switch
    {
        BsonArray alternatives => alternatives.Any(own => Fits(value, own)),
        BsonInt32 type => (int)value.BsonType == type.Value,
        BsonString type => Loads(value, type.Value, JsonNumberHandling.Strict),
        BsonDocument { ElementCount: 1 } only => (only.GetElement(0).Name, only[0], value) switch
        {
            (Text, BsonString type, _) => Loads(value, type.Value, JsonNumberHandling.AllowReadingFromString),
            (Names, BsonArray names, BsonString text) => text.Value.Split(',', StringSplitOptions.TrimEntries)
                .All(name => names.Any(known => name.Equals($"{known}", StringComparison.OrdinalIgnoreCase))),
            (Each, var inner, BsonArray items) => items.All(item => Fits(item, inner)),
            (Values, var inner, BsonDocument entries) => entries.Values.All(entry => Fits(entry, inner)),
            (Fields, BsonDocument inner, BsonDocument fields) => fields.All(own => Fits(own.Value, inner.GetValue(own.Name, true))),
            _ => false,
        },
        _ => shape == BsonBoolean.True,
    };

    /// <param name="namesFields">Only the outermost object has its members described, which bounds the size of a request.</param>
    private static BsonValue Of(StoredMember member, bool namesFields)
    {
        if (member.IsOpaque) return true;
        var own = member.Kind switch
        {
            JsonTypeInfoKind.None => OfSingle(member),
            JsonTypeInfoKind.Object => new BsonDocument(Fields, namesFields ? FieldsOf(member) : []),
            var kind => new BsonDocument(
                kind == JsonTypeInfoKind.Enumerable ? Each : Values, HoldsItself(member) ? true : Of(member.Element, namesFields)),
        };
        bool takesNull = !member.Type.IsValueType || member.Type != member.ValueType;
        return takesNull ? new BsonArray { Like(BsonNull.Value), own } : own;
    }

    private static bool HoldsItself(StoredMember list)
    {
        for (var outer = list.List; outer is not null; outer = outer.List)
            if (outer.Type == list.Type) return true;
        return false;
    }

    private static BsonDocument FieldsOf(StoredMember owner) => new(
        from member in owner.Members where member.HasPlainName select new BsonElement(member.Name, Of(member, namesFields: false)));

    private static BsonValue OfSingle(StoredMember member)
    {
        var type = ExpressionValues.Plain(member.Type);
        if (Singles.GetValueOrDefault(type.Name) != type) return true;
        if (!member.MayBeText) return type.Name;
        var digits = new BsonDocument(Text, type.Name);
        if (!member.ValueType.IsEnum) return digits;
        var converter = member.Property?.CustomConverter ?? member.Contract.Converter;
        if (converter.GetType().Assembly != typeof(JsonConverter).Assembly) return new BsonArray { type.Name, nameof(String) };
        var stored = Enum.GetValues(member.ValueType).Cast<object>().Select(member.TryStore).OfType<BsonString>().Select(own => own.Value);
        return new BsonArray { new BsonDocument(Names, new BsonArray(stored.Union(Enum.GetNames(member.ValueType)))), digits };
    }

    private static bool Loads(BsonValue value, string name, JsonNumberHandling numbers)
    {
        if (!Singles.TryGetValue(name, out var type)) return true; // of a later release
        if (type == typeof(string)) return value.IsString;
        try
        {
            return Contracts.Load(new(type, Numbers: numbers), value) is not null;
        }
        catch (Exception e) when (e is JsonException or FormatException or OverflowException or ArgumentException)
        {
            return false;
        }
    }
}
