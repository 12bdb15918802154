using System.Globalization;
using System.Text;
using System.Text.Json;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Reads strict JSON with the type wrappers of Extended JSON. The BSON library's own parser has no depth limit.</summary>
internal static class JsonInput
{
    /// <summary>Leaves room for a request and a type wrapper around the deepest document.</summary>
    private static readonly JsonReaderOptions Options = new() { MaxDepth = RawBson.DepthMax + 8, AllowMultipleValues = true };

    public static BsonDocument ParseDocument(string json) => AsDocument(Parse(Encoding.UTF8.GetBytes(json)), "the JSON text");

    public static BsonDocument AsDocument(BsonValue value, string what) =>
        value as BsonDocument ?? throw BucketException.Invalid($"{what} must be an object, not {value.BsonType}");

    /// <param name="exact">Keep a fraction as a decimal if a double would lose digits.</param>
    public static BsonValue Parse(ReadOnlyMemory<byte> json, bool exact = false) =>
        ParseValues(json, exact) is [var value] ? value : throw BucketException.Invalid("invalid JSON: expected exactly one value");

    /// <summary>Reads any number of objects, or arrays of objects.</summary>
    public static BsonArray ParseMany(ReadOnlyMemory<byte> json) =>
        new(ParseValues(json, exact: false).SelectMany(value => value as BsonArray ?? [value])
            .Select(item => AsDocument(item, "a document")));

    private static List<BsonValue> ParseValues(ReadOnlyMemory<byte> json, bool exact)
    {
        if (json.Span is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..]) throw BucketException.Invalid("the text is UTF-16; convert it to UTF-8");
        try
        {
            var values = new List<BsonValue>();
            var reader = new Utf8JsonReader(json.Span.StartsWith(Encoding.UTF8.Preamble) ? json.Span[3..] : json.Span, Options);
            while (reader.Read())
            {
                using var parsed = JsonDocument.ParseValue(ref reader);
                values.Add(Convert(parsed.RootElement, exact));
            }

            return values;
        }
        catch (JsonException e)
        {
            string place = $"{(e.LineNumber > 0 ? $"line {e.LineNumber + 1}, " : "")}byte {e.BytePositionInLine + 1}";
            string cause = e.Message.Split([" LineNumber: ", " which is not supported in this mode"], StringSplitOptions.None)[0];
            throw BucketException.Invalid($"invalid JSON at {place}: {cause}");
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or OverflowException or ArgumentException
            or BsonException)
        {
            throw BucketException.Invalid($"invalid JSON: {e.Message}");
        }
    }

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
            if (document.ElementCount == 0 && name is "$oid" or "$date" or "$numberInt" or "$numberLong" or "$numberDouble"
                or "$numberDecimal" or "$binary" or "$uuid" or "$timestamp" or "$regularExpression" or "$code" or "$minKey" or "$maxKey")
                return Unwrap(element, name, property.Value);
            document.Add(name, Convert(property.Value, exact));
        }

        return document;
    }

    private static BsonValue Unwrap(JsonElement wrapper, string name, JsonElement value) =>
        (name, value.ValueKind, wrapper.GetPropertyCount()) switch
        {
            ("$date", JsonValueKind.String, 1) => IsoDate.Parse(value.GetString(), name),
            ("$date", JsonValueKind.Number, 1) => new BsonDateTime(value.GetInt64()),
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
