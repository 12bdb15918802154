using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>The values that the serializer would change on their way through a collection. Each comes back, or its write fails.</summary>
internal static partial class ExactConverters
{
    public static JsonSerializerOptions Options() => new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Converters =
        {
            new TextConverter(), new CharConverter(), new ClockConverter(), new InstantConverter(), new ObjectConverter(),
            new AsText<Int128>(), new AsText<UInt128>(), new CheckedJson<JsonElement>(), new CheckedJson<JsonDocument>(),
            new CheckedJson<JsonNode>(), new CheckedJson<JsonObject>(), new CheckedJson<JsonArray>(), new UuidConverter(),
            new BytesConverter(), new FractionConverter<float>(), new FractionConverter<double>(),
        },
    };

    /// <summary>The field for the key of a dictionary. No key may become an operator, a type wrapper or a path.</summary>
    public static string EscapeKey(string key) => Special().Replace(Whole(key), found => $"%{(int)found.Value[0]:X2}");

    /// <summary>Fails on BSON with an object that would be taken for a typed value, such as {"$date": …}.</summary>
    public static BsonValue WithoutWrappers(BsonValue value, int depth = 1)
    {
        RawBson.CheckDepth(depth);
        if ((value as BsonDocument)?.Names.FirstOrDefault(JsonInput.IsWrapper) is { } name) throw WrapperIn(name);
        foreach (var part in (value as BsonDocument)?.Values ?? (value as BsonArray)?.Values ?? []) WithoutWrappers(part, depth + 1);
        return value;
    }

    private static JsonException WrapperIn(string name) => new($"JSON with the name {name} would not load as it is; store it as a string");

    [GeneratedRegex(@"^\$|[.\x00]|%(?=2[45E]|00)")]
    private static partial Regex Special();

    [GeneratedRegex("%(2[45E]|00)")]
    private static partial Regex Escaped();

    public static string UnescapeKey(string field) =>
        Escaped().Replace(field, found => $"{(char)Convert.ToInt32(found.Groups[1].Value, 16)}");

    /// <summary>The serializer would replace half a character by U+FFFD.</summary>
    public static string Whole(string text)
    {
        for (var rest = text.AsSpan(); rest.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var at; rest = rest[(at + 2)..])
        {
            if (Rune.DecodeFromUtf16(rest[at..], out _, out _) != System.Buffers.OperationStatus.Done)
                throw new JsonException("a text has half of a surrogate pair, which UTF-8 cannot hold");
        }

        return text;
    }

    private static void WriteTime(Utf8JsonWriter writer, string name, DateTime time, string? zone)
    {
        writer.WriteStartObject();
        writer.WriteString(name, StoredTime.TextOf(time));
        if (zone is not null) writer.WriteString(StoredTime.Zone, zone);
        writer.WriteEndObject();
    }

    private static (DateTime Time, string? Zone) ReadTime(ref Utf8JsonReader reader, string name)
    {
        string? text = null, zone = null;
        bool isObject = reader.TokenType == JsonTokenType.StartObject;
        while (isObject && reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isTime = reader.ValueTextEquals(name);
            if (!isTime && !reader.ValueTextEquals(StoredTime.Zone)) throw NoTime(name);
            reader.Read();
            if (isTime) text = reader.GetString();
            else zone = reader.GetString();
        }

        return StoredTime.TryParse(text, out var time) ? (time, zone) : throw NoTime(name);
    }

    private static JsonException NoTime(string name) =>
        new($$"""expected a date such as {"{{name}}": "2026-01-31T12:00:00.0000000", "zone": "Z"}""");

    private static string ZoneOf(TimeSpan offset) => (offset < TimeSpan.Zero ? "-" : "+") + offset.ToString(@"hh\:mm", null);

    private static TimeSpan OffsetOf(string? zone) =>
        zone == "Z" ? TimeSpan.Zero
        : zone is ['+' or '-', .. var digits] && TimeSpan.TryParseExact(digits, @"hh\:mm", null, out var size)
            ? zone[0] == '-' ? -size : size
            : throw new JsonException("expected a zone such as Z or +01:00");

    private sealed class ClockConverter : JsonConverter<DateTime>
    {
        public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var (time, zone) = ReadTime(ref reader, StoredTime.Clock);
            if (zone is null) return time;
            if (zone == "Z") return DateTime.SpecifyKind(time, DateTimeKind.Utc);
            var offset = OffsetOf(zone);
            // Only the offset tells the two halves of the hour apart that repeats when summer time ends.
            bool repeats = TimeZoneInfo.Local.IsAmbiguousTime(time) && TimeZoneInfo.Local.GetAmbiguousTimeOffsets(time).Contains(offset);
            return repeats ? new DateTimeOffset(time, offset).LocalDateTime : DateTime.SpecifyKind(time, DateTimeKind.Local);
        }

        public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
            WriteTime(writer, StoredTime.Clock, value, value.Kind switch
            {
                DateTimeKind.Utc => "Z",
                DateTimeKind.Local => ZoneOf(TimeZoneInfo.Local.GetUtcOffset(value)),
                _ => null,
            });
    }

    private sealed class InstantConverter : JsonConverter<DateTimeOffset>
    {
        public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var (time, zone) = ReadTime(ref reader, StoredTime.Instant);
            return new DateTimeOffset(time, TimeSpan.Zero).ToOffset(OffsetOf(zone));
        }

        public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
            WriteTime(writer, StoredTime.Instant, value.UtcDateTime, ZoneOf(value.Offset));
    }

    private sealed class TextConverter : JsonConverter<string>
    {
        public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            PlainJson.Expect(BsonType.String, ref reader);
            return reader.GetString();
        }

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(Whole(value));

        public override string ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            UnescapeKey(reader.GetString()!);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WritePropertyName(EscapeKey(value));
    }

    private sealed class UuidConverter : JsonConverter<Guid>
    {
        public override Guid Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            PlainJson.Expect(BsonType.Binary, ref reader);
            return reader.GetGuid();
        }

        public override void Write(Utf8JsonWriter writer, Guid value, JsonSerializerOptions options) =>
            writer.WriteRawValue(ValueConverters.Uuid(value));
    }

    private sealed class BytesConverter : JsonConverter<byte[]>
    {
        public override byte[] Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            PlainJson.Expect(BsonType.Binary, ref reader);
            return reader.GetBytesFromBase64();
        }

        public override void Write(Utf8JsonWriter writer, byte[] value, JsonSerializerOptions options) =>
            writer.WriteRawValue(JsonText.OfValue(value, JsonForm.Exact));
    }

    /// <summary>A number that was stored with more digits would load rounded, and no filter would find it by the rounded value.</summary>
    private sealed class FractionConverter<T> : JsonConverter<T> where T : IFloatingPointIeee754<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            PlainJson.Expect(BsonType.Double, ref reader);
            if (reader.TokenType is not (JsonTokenType.Number or JsonTokenType.String)) throw new JsonException();
            var number = T.Parse(reader.ValueSpan, NumberStyles.Float, CultureInfo.InvariantCulture);
            Span<byte> shortest = stackalloc byte[32];
            number.TryFormat(shortest, out int length, default, CultureInfo.InvariantCulture);
            shortest = shortest[..length];
            bool isSame = reader.ValueSpan.SequenceEqual(shortest)
                || Decimal128.Parse(Encoding.UTF8.GetString(reader.ValueSpan)) == Decimal128.Parse(Encoding.UTF8.GetString(shortest));
            return isSame ? number : throw new JsonException($"the stored number does not fit a {typeof(T).Name}");
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteRawValue(ValueConverters.Double(value));
    }

    private sealed class CharConverter : JsonConverter<char>
    {
        public override char Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString() is [var only] ? only : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, char value, JsonSerializerOptions options) =>
            writer.WriteStringValue(Whole($"{value}"));
    }

    /// <summary>BSON has no number with all its digits.</summary>
    private sealed class AsText<T> : JsonConverter<T> where T : IParsable<T>, IFormattable
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            T.TryParse(reader.GetString(), CultureInfo.InvariantCulture, out var number) ? number : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString(null, CultureInfo.InvariantCulture));
    }

    private sealed class ObjectConverter : JsonConverter<object>
    {
        public override object Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            ((JsonConverter<JsonElement>)options.GetConverter(typeof(JsonElement))).Read(ref reader, typeof(JsonElement), options);

        public override void Write(Utf8JsonWriter writer, object value, JsonSerializerOptions options) => JsonSerializer.Serialize(
            writer,
            value as JsonElement?
                ?? throw new JsonException($"a {value.GetType().Name} in an object would load as a JsonElement; declare its type"),
            options);
    }

    /// <summary>Free JSON, unless it has an object that would be taken for a typed value, such as {"$date": …}.</summary>
    private sealed class CheckedJson<T> : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var start = reader;
            var value = JsonSerializer.Deserialize<T>(ref reader);
            FreeJson.Remember(value, ref start);
            return value;
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            byte[] json = JsonSerializer.SerializeToUtf8Bytes(value);
            var stored = FreeJson.SourceOf(value);
            if (stored is null || !FreeJson.IsUnchanged(json, stored))
            {
                CheckNames(json);
                stored = stored is null ? null : FreeJson.WithTypesOf(stored, json);
            }

            if (stored is not null) json = Encoding.UTF8.GetBytes(JsonText.OfValue(stored, JsonForm.Exact));
            writer.WriteRawValue(json, skipInputValidation: true);
        }

        private static void CheckNames(byte[] json)
        {
            for (var reader = new Utf8JsonReader(json); reader.Read();)
            {
                if (reader.TokenType == JsonTokenType.PropertyName && reader.GetString() is { } name && JsonInput.IsWrapper(name))
                    throw WrapperIn(name);
            }
        }
    }
}
