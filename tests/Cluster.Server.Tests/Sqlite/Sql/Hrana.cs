using System.Text.Json;

namespace Cluster.Server.Tests.Sqlite.Sql;

/// <summary>Builds pipelines, and shortens their replies.</summary>
internal static class Hrana
{
    public const string Close = """{"type": "close"}""";
    public const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";

    /// <param name="requests">SQL, or a request as JSON.</param>
    public static string Body(string? baton, params string[] requests) => JsonSerializer.Serialize(new
    {
        baton,
        requests = requests.Select(object (sql) => sql[0] == '{' ? JsonElement.Parse(sql) : new { type = "execute", stmt = new { sql } }),
    });

    public static string? Baton(this JsonElement reply) => reply.GetProperty("baton").GetString();

    public static JsonElement Result(this JsonElement reply, int index) =>
        reply.GetProperty("results")[index].GetProperty("response").GetProperty("result");

    /// <summary>All values and error codes, in order.</summary>
    public static string Summary(this JsonElement reply) => string.Join(' ', Values(reply));

    private static IEnumerable<string> Values(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Array => json.EnumerateArray().SelectMany(Values),
        JsonValueKind.Object => json.EnumerateObject().SelectMany(field =>
            field.Name is "value" or "base64" or "code" or "is_autocommit" ? [field.Value.ToString()] : Values(field.Value)),
        _ => [],
    };
}
