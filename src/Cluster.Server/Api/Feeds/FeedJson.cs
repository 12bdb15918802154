using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Cluster.Commands.Notes;
using Cluster.Server.Http;
using Cluster.Server.Http.Serving;
using Cluster.Shards.Slots.Changes;
using Cluster.Storage.Keys.Spaces;

namespace Cluster.Server.Api.Feeds;

/// <summary>Writes the changes that a caller may read as lines of JSON (docs/operations/feed.md). Fields may be added only.</summary>
/// <param name="drain">Sends and empties the buffer.</param>
internal sealed class FeedJson(Caller caller, ArrayBufferWriter<byte> lines, Func<Task> drain)
{
    public const int DrainBytes = 64 << 10;

    /// <summary>A long argument is written in segments of this size. Escaping can make one six times as long.</summary>
    private const int SegmentBytes = 24 << 10;

    public static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
    private static readonly JsonSerializerOptions Unescaped = new(ApiJson.Compact) { Encoder = Options.Encoder };

    private static readonly Dictionary<NoteCode, JsonEncodedText> Names = Enum.GetValues<NoteCode>().ToDictionary(
        static code => code, static code => JsonEncodedText.Encode($"{code}".Replace("Json", "json.").ToLowerInvariant()));

    private readonly List<Item> _changes = [];
    private readonly List<ReadOnlyMemory<byte>> _arguments = [];

    /// <summary>For the short lines between changes.</summary>
    public static byte[] LineOf(object document) => [.. JsonSerializer.SerializeToUtf8Bytes(document, Unescaped), (byte)'\n'];

    /// <exception cref="ChangeFeedException">The caller would lack what a change needs. Nothing is written then.</exception>
    public async Task WriteAsync(byte[] items)
    {
        Parse(items);
        using var json = new Utf8JsonWriter(lines, Options);
        for (int i = 0; i < _changes.Count; i++)
        {
            var change = _changes[i];
            bool isText = WriteHead(json, change);
            for (int at = change.First; at < change.End; at++)
            {
                var argument = _arguments[at];
                if (argument.Length > DrainBytes) await WriteLongTextAsync(json, isText, argument).ConfigureAwait(false);
                else WriteText(json, isText, argument.Span);
            }

            json.WriteEndArray();
            if (change.Time != 0) json.WriteNumber("time"u8, change.Time);
            if (change.Write != 0 && i + 1 < _changes.Count && _changes[i + 1].Write == change.Write) json.WriteBoolean("more"u8, true);
            json.WriteEndObject();
            json.Flush();
            json.Reset();
            lines.Write("\n"u8);
            if (lines.WrittenCount >= DrainBytes) await drain().ConfigureAwait(false);
        }

        _changes.Clear();
        _arguments.Clear();
    }

    private static void WriteText(Utf8JsonWriter json, bool isText, ReadOnlySpan<byte> bytes)
    {
        if (isText) json.WriteStringValue(bytes);
        else json.WriteBase64StringValue(bytes);
    }

    private static long NumberOf(ReadOnlyMemory<byte> text) => Utf8Parser.TryParse(text.Span, out long number, out _) ? number : 0;

    private static ChangeFeedException Unreadable(string command) => new(
        $"{command} has brought data into the feed that this user could not read before: start again from a copy", FeedFailure.Gap);

    /// <summary>Drains between the segments, so that the line is never in memory whole.</summary>
    private async ValueTask WriteLongTextAsync(Utf8JsonWriter json, bool isText, ReadOnlyMemory<byte> bytes)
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

    /// <summary>Returns whether the key and all arguments are UTF-8.</summary>
    private bool WriteHead(Utf8JsonWriter json, Item change)
    {
        bool isText = Utf8.IsValid(change.Key.Span[1..]);
        for (int at = change.First; isText && at < change.End; at++) isText = Utf8.IsValid(_arguments[at].Span);
        json.WriteStartObject();
        json.WriteString("op"u8, Names[change.Code]);
        json.WriteNumber("db"u8, change.Key.Span[0]);
        if (!isText) json.WriteBoolean("base64"u8, true);
        json.WritePropertyName("key"u8);
        WriteText(json, isText, change.Key.Span[1..]);
        json.WriteStartArray("args"u8);
        return isText;
    }

    private void Parse(byte[] items)
    {
        var (reader, key, time, write) = (new NoteReader(items), ReadOnlyMemory<byte>.Empty, 0L, 0);
        for (int first = 0; reader.TryNext(out var code, _arguments); first = _arguments.Count)
        {
            if (code == NoteCode.Key) key = _arguments[first];
            else if (code == NoteCode.Write) (time, write) = (NumberOf(_arguments[first]), write + 1);
            else if (IsShown(code, key.Span, first)) _changes.Add(new Item(code, key, first, _arguments.Count, time, write));
        }
    }

    private bool IsShown(NoteCode code, ReadOnlySpan<byte> key, int first)
    {
        if (code == NoteCode.SwapDb && caller.User!.Restrictions?.TreatAlike(key[0], (int)NumberOf(_arguments[first])) == false)
            throw Unreadable("SWAPDB");
        if (code is NoteCode.Flush or NoteCode.SwapDb) return true;
        if (!MayRead(key)) return false;
        if (code != NoteCode.CopyFrom) return true;
        var source = _arguments[first];
        if (!MayRead(source.Span)) throw Unreadable("RENAME, COPY or MOVE");
        _arguments[first] = source[1..];
        _arguments.Add(Encoding.ASCII.GetBytes($"{source.Span[0]}"));
        return true;
    }

    /// <summary>No database has a key that a flush has abandoned.</summary>
    private bool MayRead(ReadOnlySpan<byte> key) => key[0] != DatabaseTable.None && caller.MayRead(key[0], key[1..]);

    /// <param name="Key">The database in a byte, and the name.</param>
    /// <param name="Write">Counts the atomic writes of the piece. 0 in a copy.</param>
    private readonly record struct Item(NoteCode Code, ReadOnlyMemory<byte> Key, int First, int End, long Time, int Write);
}
