using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Cluster.Actors.Slots.Changes;
using Cluster.Storage;

namespace Cluster.Node.Http;

/// <summary>A change as one line of JSON (docs/operations/slots.md). Fields may be added but never changed.</summary>
internal static class ChangeJson
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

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
            json.WriteString("op", change.Kind switch { ChangeKind.Put => "put", ChangeKind.Delete => "delete", _ => "flush" });
            if (change.Kind != ChangeKind.Flush) await TextAsync(json, "key", "keyBase64", change.Key, drain).ConfigureAwait(false);
            if (change.Type != KeyType.String) json.WriteString("type", KeyTags.NameOf(change.Type));
            else if (change.Kind == ChangeKind.Put && change.Value.Length <= valueMax)
                await TextAsync(json, "value", "valueBase64", change.Value, drain).ConfigureAwait(false);
            else if (change.Kind == ChangeKind.Put) json.WriteNumber("valueBytes", change.Value.Length);
            if (change.ExpiresAt != 0) json.WriteNumber("expiresAt", change.ExpiresAt);
            if (!change.EndsRecord) json.WriteBoolean("more", true);
            json.WriteEndObject();
        }

        to.Write("\n"u8);
    }

    /// <summary>Writes a marker that all changes up to the LSN have been sent.</summary>
    public static void WriteUpTo(ArrayBufferWriter<byte> to, int shard, Lsn lsn)
    {
        using (var json = new Utf8JsonWriter(to))
        {
            json.WriteStartObject();
            json.WriteNumber("shard", shard);
            json.WriteNumber("upTo", lsn.Value);
            json.WriteEndObject();
        }

        to.Write("\n"u8);
    }

    public static void WriteError(ArrayBufferWriter<byte> to, string text)
    {
        using (var json = new Utf8JsonWriter(to, Options))
        {
            json.WriteStartObject();
            json.WriteString("error", text);
            json.WriteEndObject();
        }

        to.Write("\n"u8);
    }

    /// <summary>Writes valid UTF-8 as text, and anything else as Base64.</summary>
    private static async ValueTask TextAsync(Utf8JsonWriter json, string field, string base64, ReadOnlyMemory<byte> bytes, Func<Task> drain)
    {
        bool isText = Utf8.IsValid(bytes.Span);
        json.WritePropertyName(isText ? field : base64);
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
