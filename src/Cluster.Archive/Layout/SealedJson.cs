using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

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

    private const int SealBytes = 65;

    public static byte[] Seal<T>(T document)
        where T : SealedDocument
    {
        byte[] line = [.. JsonSerializer.SerializeToUtf8Bytes(document, StoredJson.Options), (byte)'\n'];
        return [.. line, .. Encoding.ASCII.GetBytes(HashOf(line)), (byte)'\n'];
    }

    /// <summary>Verifies and parses a document. A field that <paramref name="convert"/> finds invalid also counts as damage.</summary>
    public static T Open<TStored, T>(ReadOnlySpan<byte> bytes, string format, int versionMax, string name, Func<TStored, T> convert)
    {
        if (bytes.Length <= SealBytes || bytes[^1] != '\n' || bytes[^(SealBytes + 1)] != '\n')
            throw new ArchiveException(name, "the document is truncated or malformed");
        var line = bytes[..^SealBytes];
        if (Encoding.ASCII.GetString(bytes[^SealBytes..^1]) != HashOf(line))
            throw new ArchiveException(name, "SHA-256 mismatch: the document was modified");
        try
        {
            // The version comes first, because another one may have other fields.
            var head = StoredJson.Read<SealedDocument>(line);
            if (head.Format != format)
                throw new ArchiveException(name, $"its format is not {format}");
            if (head.Version < Version || head.Version > versionMax)
                throw new ArchiveException(name, "this program does not support its format version") { IsOfOtherVersion = true };
            return convert(StoredJson.Read<TStored>(line));
        }
        catch (Exception error) when (StoredJson.IsMalformed(error))
        {
            throw new ArchiveException(name, $"invalid {format} document: {error.Message}", error);
        }
    }

    private static string HashOf(ReadOnlySpan<byte> line) => Convert.ToHexStringLower(SHA256.HashData(line));
}

/// <summary>The first two fields of every metadata object.</summary>
internal record SealedDocument
{
    [JsonPropertyOrder(-2)]
    public required string Format { get; init; }

    [JsonPropertyOrder(-1)]
    public required int Version { get; init; }
}
