using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Cluster.Archive.Layout;

/// <summary>
/// How the records of the archive's formats become JSON. A record's properties are the format's fields, in their order. An optional field
/// is nullable, and left out when it is null. Unknown fields are ignored.
/// </summary>
internal static class StoredJson
{
    public static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        MaxDepth = 8,
    };

    public static T Read<T>(ReadOnlySpan<byte> json) => Present(JsonSerializer.Deserialize<T>(json, Options));

    /// <summary>What the serializer and the conversions of its records throw for a missing or invalid field.</summary>
    public static bool IsMalformed(Exception error) =>
        error is JsonException or FormatException or InvalidOperationException or OverflowException or ArgumentException;

    /// <summary>The serializer checks properties for null, but not the items of a list.</summary>
    public static T Present<T>(T? item) => item ?? throw new FormatException("a value must not be null");

    public static string TextOf(ulong digest) => digest.ToString("x16", CultureInfo.InvariantCulture);

    public static ulong DigestOf(JsonNode text) => (string?)text is { Length: 16 } digits
        ? ulong.Parse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)
        : throw new FormatException("a digest must have 16 digits");
}
