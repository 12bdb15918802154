using System.Text.Json;

namespace Cluster.Scenarios.Corpus;

/// <summary>What this build adds to the cluster of a corpus, and the questions that find it again.</summary>
internal static class NewWrites
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 8).Select(i => $"{Answers.NewKeys}{i}")];

    public static Question[] Of(Expected expected) =>
    [
        .. expected.Edits,
        .. Keys.Select(key => new Question(Json("OK"), ["SET", key, key])),
        .. expected.Databases.Select(database => Sql(database, "CREATE TABLE added AS SELECT 'rows: ' || count(*) AS v FROM notes")),
        new(Json(new[] { new { } }), Request: "POST /api/buckets/added/insert", Body: """{"documents": [{"_id": 1, "n": 42}]}"""),
    ];

    public static Question[] ReadsOf(Expected expected) =>
    [
        .. Keys.Select(key => new Question(Json(key), ["GET", key])),
        .. expected.Databases.Select(database => Sql(database, "SELECT v FROM added", "rows: 199")),
        new(Json(new[] { new { n = 42 } }), Request: "GET /api/buckets/added/documents/1"),
    ];

    /// <summary>What a notebook recovers after one more note.</summary>
    public static string WithNote(string state, string note)
    {
        string[] parts = state.Split(':', 2);
        return $"{long.Parse(parts[0]) + 1}:{parts[1]} {note}";
    }

    private static Question Sql(string database, string sql, params string[] values)
    {
        object[] requests = [new { type = "execute", stmt = new { sql } }, new { type = "close" }];
        object[] results = [new { response = new { result = new { rows = values.Select(value => new[] { new { value } }) } } }, new { }];
        string body = JsonSerializer.Serialize(new { requests });
        return new(Json(new[] { new { results } }), Request: $"POST /api/sqlite/{database}/v3/pipeline", Body: body);
    }

    private static JsonElement Json(object value) => JsonSerializer.SerializeToElement(value);
}
