using System.Buffers;
using System.Globalization;
using System.Text.Json;
using Cluster.Server.Http.Serving;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite.Sql;

internal sealed record SqlColumn(string Name, string? DeclaredType, string? Table, string? Origin);

/// <param name="HasSnapshot">Null unless its reader would keep a read transaction on a file. False if that has not begun yet.</param>
internal sealed record StatementResult(
    SqlColumn[] Columns, RowRange Rows, long AffectedRows, long? LastRowid, bool IsReadOnly, bool? HasSnapshot);

internal sealed record StatementDescription(string?[] Parameters, SqlColumn[] Columns, bool IsExplain, bool IsReadOnly, bool IsTransient);

/// <summary>
/// Writes the outcomes of requests as Hrana's JSON. An outcome is a result, a description, a <see cref="StatementException"/>, the
/// outcomes of a batch, a <see cref="RewriteResult"/>, a <see cref="ChangeResult"/>, the state of autocommit, or null.
/// </summary>
internal sealed class HranaReply(Utf8JsonWriter json, ArrayBufferWriter<byte> bytes, ResultBudget results)
{
    /// <summary>Holds a short reply. The JSON writer would outgrow the default of 256 bytes, and then ask for 4 KiB more.</summary>
    private const int FirstBytes = 1024;

    private readonly List<(int At, RowRange Range)> _gaps = [];

    public static SqlReply Write(
        string databaseId, string? baton, bool isResting, string? snapshot, string schema, LockNews writeLock, HranaRequest[] requests,
        object?[] outcomes, bool isCursor, ResultBudget results)
    {
        var bytes = new ArrayBufferWriter<byte>(FirstBytes);
        using var json = new Utf8JsonWriter(bytes, ResultBudget.JsonOptions);
        var reply = new HranaReply(json, bytes, results);
        json.WriteStartObject();
        json.WriteString("database_id", databaseId);
        json.WriteString("baton", baton);
        json.WriteNull("base_url");
        if (results.IsPacked) json.WriteBoolean("is_resting", isResting);
        if (results.IsPacked) json.WriteString("snapshot", snapshot);
        if (results.IsPacked) json.WriteString("schema", schema);
        if (results.IsPacked && writeLock != default) reply.Lock(writeLock);
        if (isCursor) reply.Entries((object?[])outcomes[0]!);
        else reply.List("results", requests.Zip(outcomes), pair => reply.Response(pair.First.Type, pair.Second));
        reply.EndLine();
        if (results.IsPacked) reply.Rows(new(0, results.Rows.Length));
        return new(bytes.WrittenMemory, Txid: null) { Rows = results.Rows, Gaps = reply._gaps };
    }

    private void Lock(LockNews news)
    {
        json.WriteStartObject("lock");
        json.WriteNumber("wait_us", (long)news.Waited.TotalMicroseconds);
        json.WriteString("holder", news.Holder);
        json.WriteBoolean("held", news.IsHeld);
        json.WriteEndObject();
    }

    private void Rows(RowRange range)
    {
        json.Flush();
        if (results.Rows.Length > RowBuffer.PieceBytes) _gaps.Add((bytes.WrittenCount, range));
        else bytes.Write(results.Rows.Read(range.Start, range.End - range.Start));
    }

    private void Response(string type, object? outcome)
    {
        Begin(outcome is StatementException ? "error" : "ok");
        if (outcome is StatementException)
        {
            Field("error", outcome);
        }
        else
        {
            json.WritePropertyName("response");
            Begin(type);
            if (outcome is bool isAutocommit) json.WriteBoolean("is_autocommit", isAutocommit);
            else if (outcome is not null) Field("result", outcome);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void Entries(object?[] steps)
    {
        foreach (var (step, outcome) in steps.Index().Where(pair => pair.Item is not null))
        {
            NextLine(outcome is StatementException ? "step_error" : "step_begin");
            json.WriteNumber("step", step);
            if (outcome is not StatementResult result)
            {
                Field("error", outcome);
                continue;
            }

            List("cols", result.Columns, Value);
            EndLine();
            Rows(result.Rows);
            Begin("step_end");
            Counts(result);
        }
    }

    private void Value(object? value)
    {
        if (value is null)
        {
            json.WriteNullValue();
            return;
        }

        json.WriteStartObject();
        switch (value)
        {
            case SqlColumn column:
                json.WriteString("name", column.Name);
                json.WriteString("decltype", column.DeclaredType);
                if (!results.IsPacked || column.Table is null) break;
                json.WriteString("table", column.Table);
                json.WriteString("origin", column.Origin);
                break;
            case StatementResult result:
                List("cols", result.Columns, Value);
                if (results.IsPacked) List("packed_rows", [result.Rows.Start, result.Rows.End], json.WriteNumberValue);
                else List("rows", [result.Rows], Rows);
                if (results.IsPacked && result.HasSnapshot is { } has) json.WriteBoolean("has_snapshot", has);
                Counts(result);
                break;
            case StatementException error:
                json.WriteString("message", error.Message);
                json.WriteString("code", error.Code);
                json.WriteNumber("extended_code", error.ExtendedCode);
                if (results.IsPacked && error.IsUndone) json.WriteBoolean("is_undone", true);
                break;
            case StatementDescription description:
                List("params", description.Parameters, Parameter);
                List("cols", description.Columns, Value);
                json.WriteBoolean("is_explain", description.IsExplain);
                json.WriteBoolean("is_readonly", description.IsReadOnly);
                if (description.IsTransient) json.WriteBoolean("is_transient", true);
                break;
            case RewriteResult rewrite:
                json.WriteNumber("done", rewrite.Done);
                if (rewrite.Failed is { } failed) json.WriteNumber("failed", failed);
                if (rewrite.Error is not null) Field("error", rewrite.Error);
                break;
            case ChangeResult change:
                json.WritePropertyName("effect");
                JsonSerializer.Serialize(json, change.Effect, ApiJson.Compact);
                if (change.Result is not null) Field("result", change.Result);
                break;
            case object?[] steps:
                List("step_results", steps.Select(step => step as StatementResult), Value);
                List("step_errors", steps.Select(step => step as StatementException), Value);
                break;
        }

        json.WriteEndObject();
    }

    private void Parameter(string? name)
    {
        json.WriteStartObject();
        json.WriteString("name", name);
        json.WriteEndObject();
    }

    private void Counts(StatementResult result)
    {
        json.WriteNumber("affected_row_count", result.AffectedRows);
        json.WriteString("last_insert_rowid", result.LastRowid?.ToString(CultureInfo.InvariantCulture));
        json.WriteBoolean("is_readonly", result.IsReadOnly);
    }

    private void Field(string name, object? value)
    {
        json.WritePropertyName(name);
        Value(value);
    }

    private void List<T>(string name, IEnumerable<T> items, Action<T> write)
    {
        json.WriteStartArray(name);
        foreach (var item in items) write(item);
        json.WriteEndArray();
    }

    private void Begin(string type)
    {
        json.WriteStartObject();
        json.WriteString("type", type);
    }

    private void NextLine(string type)
    {
        EndLine();
        Begin(type);
    }

    private void EndLine()
    {
        json.WriteEndObject();
        json.Flush();
        json.Reset();
        bytes.Write("\n"u8);
    }
}
