using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Cluster.Archive.Layout;

/// <summary>
/// The format of metadata objects: one line of JSON, then a line with its SHA-256. Operators can read and check it with standard tools.
/// Unknown fields are ignored; a newer version is rejected.
/// </summary>
internal static class SealedJson
{
    public const int Version = 1;

    /// <summary>A snapshot of tens of thousands of parts stays below it.</summary>
    public const int BytesMax = 64 << 20;

    public const string OtherVersion = "this program does not support its format version";

    private const int SealBytes = 65;

    private static readonly JsonReaderOptions Strict = new() { MaxDepth = 8 };

    public static byte[] Seal(string format, Action<Utf8JsonWriter> fields) => Seal(format, Version, fields);

    public static byte[] Seal(string format, int version, Action<Utf8JsonWriter> fields)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(text))
        {
            writer.WriteStartObject();
            writer.WriteString("format", format);
            writer.WriteNumber("version", version);
            fields(writer);
            writer.WriteEndObject();
        }

        text.Write("\n"u8);
        return [.. text.WrittenSpan, .. Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData(text.WrittenSpan))), (byte)'\n'];
    }

    /// <summary>
    /// Verifies and parses a document. A field that <paramref name="read"/> finds missing or invalid also counts as damage.
    /// </summary>
    public static T Open<T>(ReadOnlySpan<byte> bytes, string format, string name, Func<JsonElement, T> read) =>
        Open(bytes, format, Version, name, read);

    public static T Open<T>(ReadOnlySpan<byte> bytes, string format, int versionMax, string name, Func<JsonElement, T> read)
    {
        if (bytes.Length <= SealBytes || bytes[^1] != '\n' || bytes[^(SealBytes + 1)] != '\n')
            throw new ArchiveException(name, "the document is truncated or malformed");
        var text = bytes[..^SealBytes];
        if (!Encoding.ASCII.GetString(bytes[^SealBytes..^1]).Equals(Convert.ToHexStringLower(SHA256.HashData(text)),
            StringComparison.Ordinal))
            throw new ArchiveException(name, "SHA-256 mismatch: the document was modified");
        try
        {
            var reader = new Utf8JsonReader(text, Strict);
            using var document = JsonDocument.ParseValue(ref reader);
            var root = document.RootElement;
            if (root.GetProperty("format").GetString() != format)
                throw new ArchiveException(name, $"its format is not {format}");
            if (root.GetProperty("version").GetInt32() is var version && (version < Version || version > versionMax))
                throw new ArchiveException(name, OtherVersion);
            return read(root);
        }
        catch (Exception error)
            when (error is JsonException or KeyNotFoundException or FormatException or InvalidOperationException or OverflowException)
        {
            throw new ArchiveException(name, $"invalid {format} document: {error.Message}", error);
        }
    }

    public static void WriteDigest(Utf8JsonWriter writer, ulong digest) =>
        writer.WriteStringValue(digest.ToString("x16", System.Globalization.CultureInfo.InvariantCulture));

    public static ulong ReadDigest(JsonElement element)
    {
        var text = element.GetString();
        return text is { Length: 16 }
            ? ulong.Parse(text, System.Globalization.NumberStyles.AllowHexSpecifier, System.Globalization.CultureInfo.InvariantCulture)
            : throw new FormatException(
            "a digest must have 16 digits");
    }
}
