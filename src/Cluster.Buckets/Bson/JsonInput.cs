using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>Reads strict JSON with the type wrappers of Extended JSON. The BSON library's own parser has no depth limit.</summary>
internal static class JsonInput
{
    /// <summary>Leaves room for a request and a type wrapper around the deepest document.</summary>
    public static readonly JsonReaderOptions Options = new() { MaxDepth = RawBson.DepthMax + 8, AllowMultipleValues = true };

    /// <summary>The UUIDs that were written as LiteDB's {"$guid": …}, with their text. Releases agree on every other UUID.</summary>
    private static readonly ConditionalWeakTable<BsonBinaryData, string> GuidTexts = [];

    public static BsonDocument ParseDocument(string json) => AsDocument(Parse(Encoding.UTF8.GetBytes(json)), "the JSON text");

    public static BsonDocument AsDocument(BsonValue value, string what) =>
        value as BsonDocument ?? throw BucketException.Invalid($"{what} must be an object, not {value.BsonType}");

    /// <param name="exact">Keep a fraction as a decimal if a double would lose digits.</param>
    public static BsonValue Parse(ReadOnlyMemory<byte> json, bool exact = false)
    {
        try
        {
            var reader = new Utf8JsonReader(WithoutPreamble(json).Span, Options);
            using var parsed = reader.Read() ? JsonDocument.ParseValue(ref reader) : null;
            if (parsed is null || reader.Read()) throw BucketException.Invalid("invalid JSON: expected exactly one value");
            return Convert(parsed.RootElement, exact);
        }
        catch (JsonException e)
        {
            throw BucketException.Invalid(Describe(e));
        }
        catch (Exception e) when (IsBadValue(e))
        {
            throw BucketException.Invalid($"invalid JSON: {e.Message}");
        }
    }

    public static ReadOnlyMemory<byte> WithoutPreamble(ReadOnlyMemory<byte> json) => json.Span switch
    {
        [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..] => throw BucketException.Invalid("the text is UTF-16; convert it to UTF-8"),
        [0xEF, 0xBB, 0xBF, ..] => json[3..],
        _ => json,
    };

    public static string Describe(JsonException e)
    {
        string place = $"{(e.LineNumber > 0 ? $"line {e.LineNumber + 1}, " : "")}byte {e.BytePositionInLine + 1}";
        string cause = e.Message.Split([" LineNumber: ", " which is not supported in this mode"], StringSplitOptions.None)[0];
        // The reader quotes all the text after a wrong literal.
        if (cause.Length > 300) cause = $"{string.Concat(cause.EnumerateRunes().Take(40))}...' is an invalid JSON literal.";
        return $"invalid JSON at {place}: {cause}";
    }

    /// <summary>What release 0.2.0, which took $guid for an object, made of this value's JSON text. Null if it made the same.</summary>
    public static BsonValue? WrappedForm(BsonValue? value) => value switch
    {
        BsonBinaryData uuid when GuidTexts.TryGetValue(uuid, out string? text) => new BsonDocument("$guid", text),
        BsonArray items when HasWrapper(items) => new BsonArray(items.Select(item => WrappedForm(item) ?? item)),
        BsonDocument fields when HasWrapper(fields) =>
            new BsonDocument(fields.Select(field => new BsonElement(field.Name, WrappedForm(field.Value) ?? field.Value))),
        _ => null,
    };

    /// <summary>Whether an object with that field may be read as a single value.</summary>
    public static bool IsWrapper(string name) => IsExtendedJson(name) || name is "$guid" or "$minValue" or "$maxValue";

    private static bool IsExtendedJson(string name) => name is "$oid" or "$date" or "$numberInt" or "$numberLong" or "$numberDouble"
        or "$numberDecimal" or "$binary" or "$uuid" or "$timestamp" or "$regularExpression" or "$code" or "$minKey" or "$maxKey";

    private static bool HasWrapper(BsonValue value) => ((value as BsonDocument)?.Values ?? (value as BsonArray)?.Values) is { } parts
        ? parts.Any(HasWrapper)
        : WrappedForm(value) is not null;

    private static bool IsBadValue(Exception e) =>
        e is FormatException or InvalidOperationException or OverflowException or ArgumentException or BsonException;

    private static BsonValue Convert(JsonElement element, bool exact) => element.ValueKind switch
    {
        JsonValueKind.Object => ConvertObject(element, exact),
        JsonValueKind.Array => ConvertArray(element, exact),
        JsonValueKind.String => element.GetString(),
        JsonValueKind.Number => ConvertNumber(element, exact),
        JsonValueKind.Null => BsonNull.Value,
        _ => element.GetBoolean(),
    };

    private static BsonArray ConvertArray(JsonElement element, bool exact) =>
        new(element.EnumerateArray().Select(item => Convert(item, exact)));

    private static BsonValue ConvertObject(JsonElement element, bool exact)
    {
        var document = new BsonDocument();
        foreach (var property in element.EnumerateObject())
        {
            string name = property.Name;
            if (document.ElementCount == 0 && IsExtendedJson(name)) return Unwrap(element, name, property.Value);
            try
            {
                document.Add(name, Convert(property.Value, exact));
            }
            catch (Exception e) when (IsBadValue(e))
            {
                throw BucketException.Invalid($"invalid JSON in the field {name}: {e.Message}");
            }
        }

        return document.ElementCount == 1 && document[0] is BsonString text
            ? FromLiteDb(document.GetElement(0).Name, text.Value) ?? document
            : document;
    }

    private static BsonValue? FromLiteDb(string name, string text) => (name, text) switch
    {
        ("$guid", _) when Guid.TryParse(text, out var uuid) => WrittenAs(text, new BsonBinaryData(uuid, GuidRepresentation.Standard)),
        ("$minValue", "1") => BsonMinKey.Value,
        ("$maxValue", "1") => BsonMaxKey.Value,
        _ => null,
    };

    private static BsonBinaryData WrittenAs(string text, BsonBinaryData uuid)
    {
        GuidTexts.Add(uuid, text);
        return uuid;
    }

    private static BsonValue Unwrap(JsonElement wrapper, string name, JsonElement value) =>
        (name, value.ValueKind, wrapper.GetPropertyCount()) switch
        {
            ("$date", JsonValueKind.String, 1) => IsoDate.Parse(value.GetString(), name),
            ("$date", JsonValueKind.Number, 1) => new BsonDateTime(value.GetInt64()),
            ("$binary", JsonValueKind.String, 1) => new BsonBinaryData(value.GetBytesFromBase64()), // LiteDB
            ("$oid", JsonValueKind.String, 1) => ObjectId.Parse(value.GetString()),
            ("$numberLong", JsonValueKind.String, 1)
                when long.TryParse(value.GetString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) =>
                new BsonInt64(number),
            ("$numberDouble", JsonValueKind.String, 1) => ParseDouble(value.GetString()!),
            _ => BsonDocument.Parse($"{{\"v\":{wrapper.GetRawText()}}}")[0],
        };

    /// <summary>The BSON library would skip commas, and drop the sign of zero.</summary>
    private static BsonDouble ParseDouble(string text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
        && (double.IsFinite(number) || !text.Any(char.IsAsciiDigit))
            ? new BsonDouble(number)
            : throw new FormatException("$numberDouble needs a double such as -1.5E3, Infinity or NaN");

    private static BsonValue ConvertNumber(JsonElement element, bool exact)
    {
        if (element.TryGetInt32(out int small)) return small;
        if (element.TryGetInt64(out long large)) return large;
        var (text, number) = (element.GetRawText(), element.GetDouble());
        if (!double.IsFinite(number)) throw new OverflowException("a number exceeds the range of a double");
        bool keepDigits = !text.AsSpan().ContainsAny(".eE")
            || (exact && text.Length > 15 && text != number.ToString(CultureInfo.InvariantCulture));
        return keepDigits && Decimal128.TryParse(text, out var digits) ? new BsonDecimal128(digits) : new BsonDouble(number);
    }
}
