using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Cluster.Feed;

/// <summary>Reads the changes of one stream from their lines (docs/operations/feed.md#over-http).</summary>
internal sealed class ChangeParser
{
    private readonly List<string> _names = [];
    private readonly List<object?> _values = [];

    /// <summary>The names in each table's last row, so that its next rows need no new ones.</summary>
    private readonly Dictionary<string, TableNames> _tables = [];
    private TableNames? _last;

    /// <summary>A node writes "op" first, and "base64", "table" and "primaryKey" before what they concern.</summary>
    public FeedChange Parse(ReadOnlySpan<byte> line)
    {
        var (operation, database, key, isBase64, hasMore) = ("", 0, Array.Empty<byte>(), false, false);
        var (arguments, time) = ((List<ReadOnlyMemory<byte>>?)null, (DateTimeOffset?)null);
        TableNames? table = null;
        string? sql = null, reason = null;
        object? before = null, after = null;
        var json = new Utf8JsonReader(line);
        for (json.Read(); json.Read() && json.TokenType == JsonTokenType.PropertyName;)
        {
            if (Is(ref json, "op"u8)) operation = json.GetString()!;
            else if (Is(ref json, "db"u8)) database = json.GetInt32();
            else if (Is(ref json, "base64"u8)) isBase64 = json.GetBoolean();
            else if (Is(ref json, "key"u8)) key = BytesOf(ref json, isBase64);
            else if (Is(ref json, "args"u8)) arguments = ArgumentsOf(ref json, isBase64);
            else if (Is(ref json, "time"u8)) time = DateTimeOffset.UnixEpoch.AddTicks(json.GetInt64() * TimeSpan.TicksPerMicrosecond);
            else if (Is(ref json, "more"u8)) hasMore = json.GetBoolean();
            else if (Is(ref json, "table"u8) || Is(ref json, "collection"u8)) table = TableOf(ref json);
            else if (Is(ref json, "primaryKey"u8)) ReadPrimaryKey(ref json, table!);
            else if (Is(ref json, "old"u8)) before = ImageOf(ref json, table);
            else if (Is(ref json, "new"u8)) after = ImageOf(ref json, table);
            else if (Is(ref json, "sql"u8)) sql = json.GetString();
            else if (Is(ref json, "reason"u8)) reason = json.GetString();
            else json.Skip();
        }

        return new()
        {
            Operation = operation, Database = database, Key = key, Arguments = (IReadOnlyList<ReadOnlyMemory<byte>>?)arguments ?? [],
            Time = time, HasMore = hasMore, Table = table?.Name, Sql = sql, Reason = reason,
            OldRow = before as FeedRow, NewRow = after as FeedRow, OldDocument = before as byte[], NewDocument = after as byte[],
        };
    }

    private static bool Is(ref Utf8JsonReader json, ReadOnlySpan<byte> name) => json.ValueTextEquals(name) && json.Read();

    private static byte[] BytesOf(ref Utf8JsonReader json, bool isBase64) =>
        isBase64 ? json.GetBytesFromBase64() : json.ValueIsEscaped ? Encoding.UTF8.GetBytes(json.GetString()!) : json.ValueSpan.ToArray();

    private static List<ReadOnlyMemory<byte>> ArgumentsOf(ref Utf8JsonReader json, bool isBase64)
    {
        List<ReadOnlyMemory<byte>> arguments = [];
        while (json.Read() && json.TokenType == JsonTokenType.String) arguments.Add(BytesOf(ref json, isBase64));
        return arguments;
    }

    /// <summary>A real always has a point or an exponent. Infinity is 1e999.</summary>
    private static object? ValueOf(ref Utf8JsonReader json)
    {
        if (json.TokenType == JsonTokenType.Null) return null;
        if (json.TokenType == JsonTokenType.String) return json.GetString();
        if (json.TokenType == JsonTokenType.Number)
            return json.TryGetInt64(out long number) ? number : (object)double.Parse(json.ValueSpan, CultureInfo.InvariantCulture);
        var (bytes, isText) = (Array.Empty<byte>(), false);
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            if (Is(ref json, "base64"u8)) bytes = json.GetBytesFromBase64();
            else if (Is(ref json, "text"u8)) isText = true;
            else json.Skip();
        }

        return isText ? new FeedRow.InvalidText(bytes) : bytes;
    }

    private TableNames TableOf(ref Utf8JsonReader json)
    {
        if (_last is not null && json.ValueTextEquals(_last.Name)) return _last;
        string name = json.GetString()!;
        return _last = _tables.GetValueOrDefault(name) ?? (_tables[name] = new(name));
    }

    private void ReadPrimaryKey(ref Utf8JsonReader json, TableNames table)
    {
        _names.Clear();
        while (json.Read() && json.TokenType == JsonTokenType.String) AddName(ref json, table.PrimaryKey);
        table.PrimaryKey = NamesOr(table.PrimaryKey);
    }

    /// <summary>A row, or the BSON of a document.</summary>
    private object ImageOf(ref Utf8JsonReader json, TableNames? table)
    {
        if (json.TokenType == JsonTokenType.String) return json.GetBytesFromBase64();
        _names.Clear();
        _values.Clear();
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            AddName(ref json, table!.Columns);
            json.Read();
            _values.Add(ValueOf(ref json));
        }

        table!.Columns = NamesOr(table.Columns);
        return new FeedRow(table.Columns, table.PrimaryKey, [.. _values]);
    }

    private void AddName(ref Utf8JsonReader json, string[] known) =>
        _names.Add(_names.Count < known.Length && json.ValueTextEquals(known[_names.Count]) ? known[_names.Count] : json.GetString()!);

    private string[] NamesOr(string[] known) => _names.SequenceEqual(known) ? known : [.. _names];

    private sealed class TableNames(string name)
    {
        public string Name => name;

        public string[] Columns { get; set; } = [];

        public string[] PrimaryKey { get; set; } = [];
    }
}
