using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Cluster.Buckets.Bson;
using Cluster.Server.Http;
using Cluster.Server.Sqlite.Rows;
using Cluster.Shards.Sources;
using static SQLitePCL.raw;

namespace Cluster.Server.Api.Feeds;

/// <summary>Writes the changes of rows and documents as lines of JSON (docs/operations/feed.md). Fields may be added only.</summary>
/// <param name="isBson">Documents are the Base64 of their BSON.</param>
/// <param name="drain">Sends and empties the buffer.</param>
internal sealed class SourceJson(Caller caller, SlotSource source, bool isBson, ArrayBufferWriter<byte> lines, Func<Task> drain)
{
    private const int TablesKeptMax = 1024;

    private static readonly JsonWriterOptions Options = FeedJson.Options with { SkipValidation = true };

    /// <summary>Each transaction describes its tables again.</summary>
    private readonly Dictionary<string, Table> _tables = [];
    private readonly ArrayBufferWriter<byte> _document = new();
    private Table? _table;

    /// <summary>That of the present transaction. 0 in a copy.</summary>
    private long _time;

    /// <exception cref="Shards.Slots.Changes.ChangeFeedException">The caller has lost the right to read them.</exception>
    public async Task WriteAsync(byte[] items)
    {
        FeedSources.RequireRight(caller, source);
        using var json = new Utf8JsonWriter(lines, Options);
        _time = 0;
        for (int at = 0; at < items.Length;)
        {
            Write(json, items, ref at);
            if (lines.WrittenCount >= FeedJson.DrainBytes) await drain().ConfigureAwait(false);
        }
    }

    private static JsonEncodedText Encode(string text) => JsonEncodedText.Encode(text, Options.Encoder);

    private static ReadOnlySpan<byte> NameOf(FlushCause cause) => cause switch
    {
        FlushCause.Start => "start"u8,
        FlushCause.Import => "import"u8,
        FlushCause.Schema => "schema"u8,
        FlushCause.TooLarge => "too-large"u8,
        FlushCause.Drop => "drop"u8,
        _ => "unlisted"u8,
    };

    private static void WriteValue(Utf8JsonWriter json, RowValue value)
    {
        if (value.Type == SQLITE_INTEGER) json.WriteNumberValue(value.Integer);
        else if (value.Type == SQLITE_FLOAT) WriteReal(json, value.Real);
        else if (value.Type == SQLITE_NULL) json.WriteNullValue();
        else if (value.Type == SQLITE_TEXT && Utf8.IsValid(value.Bytes)) json.WriteStringValue(value.Bytes);
        else
        {
            json.WriteStartObject();
            if (value.Type == SQLITE_TEXT) json.WriteString("text"u8, Encoding.UTF8.GetString(value.Bytes));
            json.WriteBase64String("base64"u8, value.Bytes);
            json.WriteEndObject();
        }
    }

    /// <summary>A point or an exponent tells it from an integer. SQLite has no NaN.</summary>
    private static void WriteReal(Utf8JsonWriter json, double number)
    {
        string text = double.IsFinite(number) ? number.ToString(CultureInfo.InvariantCulture) : number > 0 ? "1e999" : "-1e999";
        json.WriteRawValue(text.AsSpan().ContainsAny(".eE") ? text : text + ".0", skipInputValidation: true);
    }

    private void Write(Utf8JsonWriter json, byte[] items, ref int at)
    {
        var item = ChangeItem.Read(items, ref at);
        if (item.Code == ChangeCode.Begin) _time = TransactionPlace.Read(item.First).Time;
        else if (item.Code == ChangeCode.Table) _table = TableOf(item);
        else WriteLine(json, item, hasMore: _time != 0 && at < items.Length && items[at] != (byte)ChangeCode.Begin);
    }

    private void WriteLine(Utf8JsonWriter json, ChangeItem item, bool hasMore)
    {
        json.WriteStartObject();
        json.WriteString("op"u8, item.Code switch
        {
            ChangeCode.Change => item.First.IsEmpty ? "insert"u8 : item.Second.IsEmpty ? "delete"u8 : "update"u8,
            ChangeCode.Schema => "schema"u8,
            _ => "flush"u8,
        });
        if (item.Code != ChangeCode.Flush && _table!.Name is { } name) json.WriteString(source.IsSqlite ? "table"u8 : "collection"u8, name);
        if (item.Code == ChangeCode.Change) WriteChange(json, item);
        else if (item.Code == ChangeCode.Schema) json.WriteString("sql"u8, item.First);
        else json.WriteString("reason"u8, NameOf(item.Code == ChangeCode.Drop ? FlushCause.Drop : item.Cause));
        if (_time != 0) json.WriteNumber("time"u8, _time);
        if (hasMore) json.WriteBoolean("more"u8, true);
        json.WriteEndObject();
        json.Flush();
        json.Reset();
        lines.Write("\n"u8);
    }

    private void WriteChange(Utf8JsonWriter json, ChangeItem change)
    {
        if (source.IsSqlite)
        {
            json.WriteStartArray("primaryKey"u8);
            foreach (var column in _table!.Key) json.WriteStringValue(column);
            json.WriteEndArray();
        }

        WriteImage(json, "old"u8, change.First);
        WriteImage(json, "new"u8, change.Second);
    }

    private void WriteImage(Utf8JsonWriter json, ReadOnlySpan<byte> name, ReadOnlySpan<byte> image)
    {
        if (image.IsEmpty) return;
        json.WritePropertyName(name);
        if (source.IsSqlite) WriteRow(json, image);
        else if (isBson) json.WriteBase64StringValue(image);
        else WriteDocument(json, image);
    }

    private void WriteRow(Utf8JsonWriter json, ReadOnlySpan<byte> image)
    {
        json.WriteStartObject();
        int at = 0;
        foreach (var column in _table!.Columns)
        {
            json.WritePropertyName(column);
            WriteValue(json, RowValue.Read(image, ref at));
        }

        json.WriteEndObject();
    }

    private void WriteDocument(Utf8JsonWriter json, ReadOnlySpan<byte> bson)
    {
        _document.ResetWrittenCount();
        JsonText.Write(_document, RawValue.Document(bson), JsonForm.Exact);
        json.WriteRawValue(_document.WrittenSpan, skipInputValidation: true);
    }

    private Table TableOf(ChangeItem item)
    {
        string name = Encoding.UTF8.GetString(item.First);
        if (_tables.TryGetValue(name, out var known) && item.Second.SequenceEqual(known.Description)) return known;
        if (_tables.Count == TablesKeptMax) _tables.Clear();
        var columns = RowTable.Parse(item.Second);
        var key = columns.Where(static column => column.KeyPosition > 0).OrderBy(static column => column.KeyPosition);
        return _tables[name] = new(
            name.Length > 0 || source.IsSqlite ? Encode(name) : null, item.Second.ToArray(),
            [.. columns.Select(static column => Encode(column.Name))], [.. key.Select(static column => Encode(column.Name))]);
    }

    /// <param name="Name">Null for the documents outside collections.</param>
    private sealed record Table(JsonEncodedText? Name, byte[] Description, JsonEncodedText[] Columns, JsonEncodedText[] Key);
}
