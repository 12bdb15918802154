using System.Buffers;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Cluster.Sqlite.Client;

/// <param name="Origin">Its name in the table. Null for an expression.</param>
internal sealed record Column(string Name, string? DeclaredType, string? Table, string? Origin);

/// <param name="Changes">Null for a query.</param>
/// <param name="Buffer">Holds the rows of all results of its command.</param>
/// <param name="Snapshot">Names the state that it shows. Null if its reader would keep none on a file; empty if a later one.</param>
internal sealed record StatementResult(
    Column[] Columns, IEnumerable<object[]> Rows, long? Changes, RowBuffer? Buffer = null, bool IsLocal = false, string? Snapshot = null);

/// <summary>A committed state. A database that is deleted and created again has a new id, and counts anew.</summary>
/// <param name="Snapshot">Names that state, or an earlier one.</param>
internal sealed record Position(string DatabaseId, long Txid, string? Snapshot = null);

/// <param name="Results">Of the statements before the one that failed.</param>
/// <param name="IsResting">The baton holds all of the stream's state.</param>
internal sealed record PipelineReply(
    string? Baton, Position? Position, List<StatementResult> Results, ClusterSqliteException? Error, bool IsInTransaction, bool IsResting,
    string? Snapshot, LockNews Lock, string? Schema = null);

/// <summary>The fields of a pipeline's session that its call does not give (docs/formats/sql-session.md).</summary>
internal readonly record struct SessionFields(
    bool SwitchesKeys, bool Holds, string? Snapshot, Guid? Id, Guid? Interrupts, Guid? Abandons, Guid? Client, string? Trace);

/// <summary>The one pipeline that the provider sends: a batch that stops at its first error, then "close" or "get_autocommit".</summary>
internal static class Hrana
{
    // It loads SQLite, which knows the time zone.
    static Hrana() => RuntimeHelpers.RunClassConstructor(typeof(Microsoft.Data.Sqlite.SqliteConnection).TypeHandle);

    public static ReadOnlyMemory<byte> Write(string? baton, Statement[] statements, bool closes, Call call, SessionFields fields = default)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });
        json.WriteStartObject();
        json.WriteString("baton", baton);
        json.WriteStartObject("session");
        json.WriteBase64String("zone", ZoneTable.Local);
        if (call.IsScalar) json.WriteBoolean("is_scalar", true);
        if (fields.SwitchesKeys) json.WriteBoolean("switches_keys", true);
        if (fields.Holds) json.WriteBoolean("holds", true);
        if (fields.Holds) json.WriteString("snapshot", fields.Snapshot);
        if (fields.Id is { } id) json.WriteString("id", id);
        if (fields.Interrupts is { } interrupted) json.WriteString("interrupts", interrupted);
        if (fields.Abandons is { } abandoned) json.WriteString("abandons", abandoned);
        if (fields.Client is { } client) json.WriteString("client", client);
        if (fields.Trace is { } trace) json.WriteString("trace", trace);
        if (call.Limits is var (wait, run))
        {
            json.WriteNumber("wait_ms", uint.CreateSaturating(wait.TotalMilliseconds));
            json.WriteNumber("run_ms", uint.CreateSaturating(run.TotalMilliseconds));
        }

        json.WriteEndObject();
        json.WriteStartArray("requests");
        if (statements.Length > 0)
        {
            json.WriteStartObject();
            json.WriteString("type", "batch");
            json.WriteStartObject("batch");
            json.WriteStartArray("steps");
            for (int step = 0; step < statements.Length; step++) WriteStep(json, statements[step], step);
            json.WriteEndArray();
            json.WriteEndObject();
            json.WriteEndObject();
        }

        json.WriteRawValue(closes ? """{"type":"close"}"""u8 : """{"type":"get_autocommit"}"""u8);
        json.WriteEndArray();
        json.WriteEndObject();
        json.Flush();
        return buffer.WrittenMemory;
    }

    public static PipelineReply Read(RowBuffer body)
    {
        long rowsAt = EndOfLine(body);
        using var document = JsonDocument.Parse(body.Read(0, rowsAt));
        var reply = document.RootElement;
        var results = new List<StatementResult>();
        ClusterSqliteException? error = null;
        bool isInTransaction = false;
        string? snapshot = reply.Text("snapshot");
        foreach (var item in reply.GetProperty("results").EnumerateArray())
        {
            if (!item.TryGetProperty("response", out var response))
            {
                error ??= ReadError(item.GetProperty("error"));
            }
            else if (response.TryGetProperty("result", out var batch))
            {
                var steps = batch.GetProperty("step_results").EnumerateArray().TakeWhile(IsSet);
                results.AddRange(steps.Select(step => ReadResult(step, body, rowsAt, snapshot)));
                error = batch.GetProperty("step_errors").EnumerateArray().Where(IsSet).Select(ReadError).FirstOrDefault();
            }
            else if (response.TryGetProperty("is_autocommit", out var isAutocommit))
            {
                isInTransaction = !isAutocommit.GetBoolean();
            }
        }

        var txid = reply.GetProperty("txid");
        var position = IsSet(txid) ? new Position(reply.Text("database_id") ?? "", txid.GetInt64(), snapshot) : null;
        bool isResting = reply.GetProperty("is_resting").GetBoolean();
        if (error is { IsOfSilence: false }) body.Dispose();
        string? schema = reply.Text("schema");
        return new(reply.Text("baton"), position, results, error, isInTransaction, isResting, snapshot, ReadLock(reply), schema);
    }

    public static string? Text(this JsonElement parent, string name) =>
        parent.TryGetProperty(name, out var value) ? value.GetString() : null;

    private static void WriteStep(Utf8JsonWriter json, Statement statement, int step)
    {
        json.WriteStartObject();
        if (step > 0)
        {
            json.WriteStartObject("condition");
            json.WriteString("type", "ok");
            json.WriteNumber("step", step - 1);
            json.WriteEndObject();
        }

        json.WriteStartObject("stmt");
        json.WriteString("sql", statement.Sql);
        if (statement.Rules is { } rules) WriteRules(json, rules, isQuery: statement.Kind == StatementKind.Query);
        json.WriteStartArray("named_args");
        foreach (var (name, value) in statement.Arguments)
        {
            json.WriteStartObject();
            json.WriteString("name", name);
            WriteValue(json, value);
            if (statement.Decimals.Contains(name)) json.WriteBoolean("is_decimal", true);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>A query needs no tables, because its rows wait for the news of another schema that comes with them.</summary>
    private static void WriteRules(Utf8JsonWriter json, ModelRules rules, bool isQuery)
    {
        json.WriteStartObject("rules");
        json.WriteString("server", rules.Server);
        json.WriteStartArray("tables");
        foreach (string table in isQuery ? [] : rules.Tables) json.WriteStringValue(table);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, object value)
    {
        json.WriteStartObject("value");
        json.WriteString("type", value switch { long => "integer", double => "float", string => "text", byte[] => "blob", _ => "null" });
        if (value is not DBNull) json.WritePropertyName(value is byte[] ? "base64" : "value");
        switch (value)
        {
            case long integer: json.WriteStringValue(integer.ToString(CultureInfo.InvariantCulture)); break;
            case double real when double.IsInfinity(real): json.WriteRawValue(real > 0 ? "1e999" : "-1e999"); break;
            case double real: json.WriteNumberValue(real); break;
            case string text: json.WriteStringValue(text); break;
            case byte[] bytes: json.WriteBase64StringValue(bytes); break;
        }

        json.WriteEndObject();
    }

    private static LockNews ReadLock(JsonElement reply) => reply.TryGetProperty("lock", out var news)
        ? new(TimeSpan.FromMicroseconds(news.GetProperty("wait_us").GetInt64()), news.Text("holder"), news.GetProperty("held").GetBoolean())
        : default;

    private static bool IsSet(JsonElement value) => value.ValueKind != JsonValueKind.Null;

    private static long EndOfLine(RowBuffer body)
    {
        Span<byte> piece = stackalloc byte[1024];
        for (long at = 0; at < body.Length; at += piece.Length)
        {
            piece = piece[..(int)Math.Min(piece.Length, body.Length - at)];
            body.Read(at, piece);
            if (piece.IndexOf((byte)'\n') is >= 0 and var found) return at + found + 1;
        }

        return body.Length;
    }

    private static StatementResult ReadResult(JsonElement result, RowBuffer body, long rowsAt, string? snapshot)
    {
        var columns = result.GetProperty("cols").EnumerateArray()
            .Select(c => new Column(c.Text("name")!, c.Text("decltype"), c.Text("table"), c.Text("origin"))).ToArray();
        var range = result.GetProperty("packed_rows");
        var rows = PackedRows.Read(body, rowsAt + range[0].GetInt64(), rowsAt + range[1].GetInt64(), columns.Length);
        bool isQuery = columns.Length > 0 && result.GetProperty("is_readonly").GetBoolean();
        long? changes = isQuery ? null : result.GetProperty("affected_row_count").GetInt64();
        snapshot = !result.TryGetProperty("has_snapshot", out var has) ? null : has.GetBoolean() ? snapshot : "";
        return new(columns, rows, changes, body, Snapshot: snapshot);
    }

    private static ClusterSqliteException ReadError(JsonElement error) => ClusterSqliteException.OfStatement(
        error.GetProperty("extended_code").GetInt32(), error.Text("message"), error.Text("code"), error.TryGetProperty("is_undone", out _));
}
