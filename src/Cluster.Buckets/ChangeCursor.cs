using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Cluster.Buckets;

/// <summary>A position in the change stream. Store it as text or as JSON. A sequence converts to a cursor without a checksum.</summary>
/// <param name="Checksum">Identifies the change, because a recreated or restored bucket reuses sequences.</param>
[JsonConverter(typeof(TextConverter))]
public readonly record struct ChangeCursor(long Sequence, uint? Checksum = null)
{
    public static implicit operator ChangeCursor(long sequence) => new(sequence);

    /// <summary>Reads the result of <see cref="ToString"/>.</summary>
    public static ChangeCursor Parse(string text) =>
        TryParse(text) ?? throw new FormatException($"'{text}' is not a change cursor, such as 17-5c0ffee5");

    public override string ToString() => Checksum is null ? $"{Sequence}" : $"{Sequence}-{Checksum:x8}";

    internal static ChangeCursor? TryParse(string text)
    {
        string[] parts = text.Split('-', 2);
        if (!long.TryParse(parts[0], CultureInfo.InvariantCulture, out long sequence)) return null;
        if (parts.Length == 1) return sequence;
        return uint.TryParse(parts[1], NumberStyles.HexNumber, null, out uint checksum) ? new ChangeCursor(sequence, checksum) : null;
    }

    private sealed class TextConverter : JsonConverter<ChangeCursor>
    {
        public override ChangeCursor Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            TryParse(reader.GetString() ?? "") ?? throw new JsonException();

        public override void Write(Utf8JsonWriter writer, ChangeCursor value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.ToString());
    }
}
