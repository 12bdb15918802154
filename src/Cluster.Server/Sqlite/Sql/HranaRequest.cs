using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using Cluster.Sqlite.Client;
using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>The body of a pipeline. A cursor is a pipeline of one batch. All of it is checked before any of it runs.</summary>
internal sealed record HranaPipeline(HranaRequest[] Requests, string? Baton = null, HranaSession? Session = null)
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new ValueReader() },
    };

    /// <exception cref="SqlCallException">It is malformed.</exception>
    public static HranaPipeline Parse(ReadOnlySpan<byte> json, bool isCursor)
    {
        if (json.StartsWith("\ufeff"u8)) json = json[3..];
        try
        {
            var pipeline = isCursor && Read<Cursor>(json) is var cursor
                ? new([new("batch", Batch: cursor.Batch)], cursor.Baton)
                : Read<HranaPipeline>(json);
            foreach (var request in pipeline.Requests) Check(request);
            return pipeline;
        }
        catch (JsonException e)
        {
            throw new SqlCallException(StatusCodes.Status400BadRequest, $"the body is not a Hrana request: {e.Message}");
        }
    }

    private static T Read<T>(ReadOnlySpan<byte> json) => JsonSerializer.Deserialize<T>(json, Options) ?? throw new JsonException("null");

    private static void Check(HranaRequest? request)
    {
        bool isValid = request?.Type switch
        {
            "close" or "get_autocommit" or "import" => true,
            "upload" => request.Part is not null,
            "rewrite" => request.SchemaVersion is not null && request.Groups?.All(group => group?.All(IsValid) == true) == true,
            "change" => IsValid(request.Stmt)
                && (request.Limit is not { } limit || !limit.Tables.Concat<object?>(limit.Schema).Contains(null)),
            "execute" => IsValid(request.Stmt),
            "batch" => request.Batch?.Steps.Index().All(step => IsValid(step.Item?.Stmt)
                && (step.Item!.Condition is null || IsValid(step.Item.Condition, step.Index))) == true,
            "sequence" or "describe" => request.Sql is null != request.SqlId is null,
            "store_sql" => request is { Sql: not null, SqlId: not null },
            "close_sql" => request.SqlId is not null,
            var type => throw new JsonException($"'{type}' is no type of request"),
        };
        if (!isValid) throw new JsonException($"a request '{request.Type}' lacks a field, has both sql and sql_id, or a wrong condition");
    }

    private static bool IsValid(HranaStatement? statement) =>
        statement is not null && statement.Sql is null != statement.SqlId is null && statement.NamedArgs?.Any(one => one is null) != true
        && statement.Rules?.Tables.Any(table => table is null) != true;

    private static bool IsValid(HranaCondition? condition, int step) => condition?.Type switch
    {
        "ok" or "error" => condition.Step >= 0 && condition.Step < step,
        "not" => IsValid(condition.Cond, step),
        "and" or "or" => condition.Conds?.All(part => IsValid(part, step)) == true,
        var type => type == "is_autocommit",
    };

    private sealed record Cursor(HranaBatch Batch, string? Baton = null);

    private sealed class ValueReader : JsonConverter<HranaValue>
    {
        public override HranaValue Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            using var document = JsonDocument.ParseValue(ref reader);
            try
            {
                return new(Field("type") switch
                {
                    "null" => null,
                    "integer" => long.Parse(Field("value"), CultureInfo.InvariantCulture),
                    "float" => double.Parse(Field("value"), NumberStyles.Float, CultureInfo.InvariantCulture),
                    "text" when document.RootElement.TryGetProperty("base64", out var exact) && exact.ValueKind == JsonValueKind.String =>
                        new RawText(Field("value"), FromBase64(Field("base64"))),
                    "text" => Field("value"),
                    "blob" when document.RootElement.TryGetProperty("base64", out var padded)
                        && padded.TryGetBytesFromBase64(out byte[]? bytes) => bytes,
                    "blob" => FromBase64(Field("base64")),
                    var type => throw new FormatException($"'{type}' is no type of value"),
                });
            }
            catch (Exception e) when (e is FormatException or OverflowException or InvalidOperationException)
            {
                throw new JsonException($$"""expected an argument such as {"type": "integer", "value": "1"}: {{e.Message}}""");
            }

            static byte[] FromBase64(string text) => Convert.FromBase64String(text.PadRight((text.Length + 3) & ~3, '='));

            string Field(string name) =>
                document.RootElement.TryGetProperty(name, out var found) && found.ValueKind is JsonValueKind.String or JsonValueKind.Number
                    ? found.ToString()
                    : throw new FormatException($"it has no {name}");
        }

        public override void Write(Utf8JsonWriter writer, HranaValue value, JsonSerializerOptions options) =>
            throw new NotSupportedException();
    }
}

/// <summary>What the .NET provider adds to a pipeline (docs/formats/sql-session.md).</summary>
internal sealed record HranaSession(
    byte[]? Zone = null, uint? WaitMs = null, uint? RunMs = null, bool SwitchesKeys = false, bool IsScalar = false, bool Holds = false,
    string? Snapshot = null, bool Releases = false, Guid? Id = null, Guid? Interrupts = null, Guid? Abandons = null, Guid? Client = null,
    string? Trace = null);

internal sealed record HranaRequest(
    string Type, HranaStatement? Stmt = null, HranaBatch? Batch = null, string? Sql = null, int? SqlId = null, byte[]? Part = null,
    bool Replaces = false, HranaStatement[][]? Groups = null, long? SchemaVersion = null, SqlEffect? Limit = null);

internal sealed record HranaStatement(
    string? Sql = null, int? SqlId = null, HranaValue[]? Args = null, HranaArgument[]? NamedArgs = null, bool? WantRows = null,
    ModelRules? Rules = null);

/// <param name="IsDecimal">The value is the text of a decimal.</param>
internal sealed record HranaArgument(string Name, HranaValue Value, bool IsDecimal = false);

/// <param name="Content">Null, a long, a double, a string, a <see cref="RawText"/> or bytes.</param>
internal readonly record struct HranaValue(object? Content);

internal sealed record HranaBatch(HranaStep[] Steps);

internal sealed record HranaStep(HranaStatement Stmt, HranaCondition? Condition = null);

internal sealed record HranaCondition(string Type, int? Step = null, HranaCondition? Cond = null, HranaCondition[]? Conds = null);
