using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Http.Serving;

namespace Cluster.Server.Api.Slots;

/// <summary>A change as one line of JSON (docs/operations/feed.md). Fields may be added but never changed.</summary>
internal static class ChangeJson
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions Unescaped = new(ApiJson.Compact) { Encoder = Options.Encoder };

    /// <summary>The chunk size for keys and values. Escaping can make a chunk six times as long.</summary>
    private const int SegmentBytes = 24 << 10;

    /// <param name="drain">Empties <paramref name="to"/> within a long line, so that the line is never in memory whole.</param>
    public static async ValueTask WriteAsync(ArrayBufferWriter<byte> to, Change change, long valueMax, Func<Task> drain)
    {
        using (var json = new Utf8JsonWriter(to, Options))
        {
            json.WriteStartObject();
            json.WriteNumber("shard", change.Shard);
            json.WriteNumber("lsn", change.Lsn.Value);
            json.WriteNumber("term", change.Term.Value);
            json.WriteNumber("time", change.Time);
            json.WriteString("op", change.Kind switch
            {
                ChangeKind.Put => "put", ChangeKind.Delete => "delete", ChangeKind.Swap => "swap", _ => "flush",
            });
            if (change.Kind is ChangeKind.Put or ChangeKind.Delete)
                await TextAsync(json, "key", "keyBase64", change.Key, drain).ConfigureAwait(false);
            if (change.Type != KeyType.String) json.WriteString("type", KeyTags.NameOf(change.Type));
            else if (change.OmittedBytes > 0) json.WriteNumber("valueBytes", change.OmittedBytes);
            else if (change.Kind == ChangeKind.Put && change.Value.Length <= valueMax)
                await TextAsync(json, "value", "valueBase64", change.Value, drain).ConfigureAwait(false);
            else if (change.Kind == ChangeKind.Put) json.WriteNumber("valueBytes", change.Value.Length);
            if (change.ExpiresAt != 0) json.WriteNumber("expiresAt", change.ExpiresAt);
            if (change.Database is { } database) json.WriteNumber("db", database);
            if (change.OtherDatabase is { } other) json.WriteNumber("otherDb", other);
            if (!change.EndsRecord) json.WriteBoolean("more", true);
            json.WriteEndObject();
        }

        to.Write("\n"u8);
    }

    /// <summary>For the short lines between changes.</summary>
    public static byte[] LineOf(object document) => [.. JsonSerializer.SerializeToUtf8Bytes(document, Unescaped), (byte)'\n'];

    /// <summary>Writes valid UTF-8 as text, and anything else as Base64.</summary>
    private static ValueTask TextAsync(Utf8JsonWriter json, string field, string base64, ReadOnlyMemory<byte> bytes, Func<Task> drain)
    {
        bool isText = Utf8.IsValid(bytes.Span);
        json.WritePropertyName(isText ? field : base64);
        return TextAsync(json, isText, bytes, drain);
    }

    /// <summary>Writes a value in segments, and drains between them.</summary>
    public static async ValueTask TextAsync(Utf8JsonWriter json, bool isText, ReadOnlyMemory<byte> bytes, Func<Task> drain)
    {
        for (; ; bytes = bytes[SegmentBytes..])
        {
            bool isLast = bytes.Length <= SegmentBytes;
            var segment = isLast ? bytes : bytes[..SegmentBytes];
            if (isText) json.WriteStringValueSegment(segment.Span, isLast);
            else json.WriteBase64StringSegment(segment.Span, isLast);
            if (isLast) return;
            await json.FlushAsync().ConfigureAwait(false);
            await drain().ConfigureAwait(false);
        }
    }
}
