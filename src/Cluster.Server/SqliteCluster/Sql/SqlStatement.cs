using System.Buffers;
using System.Globalization;
using System.Text.Json;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Node.SqliteCluster;

/// <summary>A prepared statement: its arguments, and its rows as Hrana's JSON.</summary>
internal sealed class SqlStatement(sqlite3_stmt handle, string keyword) : IDisposable
{
    /// <summary>Covers the JSON around a name.</summary>
    private const int NameBytes = 32;
    private const int PreparationsCounter = 5;

    private readonly ArrayBufferWriter<byte> _row = new();

    public sqlite3_stmt Handle => handle;

    public string Keyword => keyword;

    public bool IsReadOnly => sqlite3_stmt_readonly(handle) != 0;

    /// <summary>Two pragmas report the opposite of what they can do here.</summary>
    public bool Writes => !IsExplain && Pragma switch { "optimize" => true, "journal_mode" => false, _ => !IsReadOnly };

    public string? Pragma { get; init; }

    public bool WasPreparedAgain => sqlite3_stmt_status(handle, PreparationsCounter, 0) > 0;

    private bool IsExplain => sqlite3_stmt_isexplain(handle) != 0;

    public void Bind(HranaValue[] positional, HranaArgument[] named)
    {
        int count = sqlite3_bind_parameter_count(handle);
        if (positional.Length > count) throw StatementException.Arguments($"{positional.Length} arguments for {count} parameters");
        var byName = new Dictionary<string, HranaValue>(named.Length);
        foreach (var argument in named) byName[argument.Name] = argument.Value;
        for (int i = 1; i <= count; i++)
        {
            string? name = named is [] && i <= positional.Length ? null : NameOf(i);
            if (name is null || !(byName.TryGetValue(name, out var value) || byName.TryGetValue(name[1..], out value)))
                value = i <= positional.Length ? positional[i - 1] : throw StatementException.Arguments($"{name ?? $"?{i}"} has no value");
            int code = value.Content switch
            {
                long number => sqlite3_bind_int64(handle, i, number),
                double number => sqlite3_bind_double(handle, i, number),
                string text => sqlite3_bind_text(handle, i, text),
                byte[] bytes => sqlite3_bind_blob(handle, i, bytes),
                _ => sqlite3_bind_null(handle, i),
            };
            if (code != SQLITE_OK) throw new StatementException(code, sqlite3_errstr(code).utf8_to_string());
        }
    }

    public StatementDescription Describe(ResultBudget budget)
    {
        string?[] parameters = [.. Enumerable.Range(1, sqlite3_bind_parameter_count(handle)).Select(NameOf)];
        budget.Add(parameters.Sum(name => NameBytes + (name?.Length ?? 0L)));
        return new(parameters, Columns(budget), IsExplain, IsReadOnly);
    }

    public SqlColumn[] Columns(ResultBudget? budget)
    {
        var columns = new SqlColumn[sqlite3_column_count(handle)];
        for (int i = 0; i < columns.Length; i++)
        {
            columns[i] = new(sqlite3_column_name(handle, i).utf8_to_string() ?? "", sqlite3_column_decltype(handle, i).utf8_to_string());
            budget?.Add(NameBytes + columns[i].Name.Length + (columns[i].DeclaredType?.Length ?? 0));
        }

        return columns;
    }

    public byte[] ReadRow(ResultBudget budget)
    {
        _row.ResetWrittenCount();
        using var json = new Utf8JsonWriter(_row, ResultBudget.JsonOptions);
        json.WriteStartArray();
        for (int i = 0, count = sqlite3_column_count(handle); i < count; i++)
        {
            int type = sqlite3_column_type(handle, i);
            if (type is SQLITE_TEXT or SQLITE_BLOB) budget.Expect(json.BytesCommitted + sqlite3_column_bytes(handle, i));
            json.WriteStartObject();
            WriteValue(json, i, type, budget);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.Flush();
        budget.Add(_row.WrittenCount);
        return _row.WrittenSpan.ToArray();
    }

    public void Dispose() => handle.Dispose();

    private string? NameOf(int parameter) => sqlite3_bind_parameter_name(handle, parameter).utf8_to_string();

    private void WriteValue(Utf8JsonWriter json, int column, int type, ResultBudget budget)
    {
        json.WriteString("type", type switch
        {
            SQLITE_INTEGER => "integer", SQLITE_FLOAT => "float", SQLITE_TEXT => "text", SQLITE_BLOB => "blob", _ => "null",
        });
        if (type != SQLITE_NULL) json.WritePropertyName(type == SQLITE_BLOB ? "base64" : "value");
        switch (type)
        {
            case SQLITE_INTEGER:
                json.WriteStringValue(sqlite3_column_int64(handle, column).ToString(CultureInfo.InvariantCulture));
                break;
            case SQLITE_FLOAT:
                double number = sqlite3_column_double(handle, column);
                if (double.IsFinite(number)) json.WriteNumberValue(number);
                else json.WriteRawValue(number > 0 ? "1e999" : "-1e999");
                break;
            case SQLITE_TEXT:
                WriteText(json, sqlite3_column_text(handle, column).utf8_to_string(), budget);
                break;
            case SQLITE_BLOB:
                json.WriteBase64StringValue(sqlite3_column_blob(handle, column));
                break;
        }
    }

    /// <summary>In pieces, because escaping reserves many times the size of a text.</summary>
    private static void WriteText(Utf8JsonWriter json, ReadOnlySpan<char> text, ResultBudget budget)
    {
        const int piece = 16 << 10;
        for (; text.Length > piece; text = text[piece..])
        {
            json.WriteStringValueSegment(text[..piece], isFinalSegment: false);
            budget.Expect(json.BytesCommitted + json.BytesPending);
        }

        json.WriteStringValueSegment(text, isFinalSegment: true);
    }
}
