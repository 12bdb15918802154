using System.Buffers.Text;
using System.Text.Json;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>
/// What a stream has besides a transaction and temporary objects. Without those it rests: its baton is this state, and no node keeps
/// anything. Such a baton needs no signature, because it holds only what its client could set with SQL (docs/formats/sql-session.md).
/// </summary>
internal sealed class StreamState
{
    private const string Prefix = "r1.";

    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        RespectNullableAnnotations = true,
    };

    /// <summary>New in each baton.</summary>
    public long Id { get; set; }

    public long Rowid { get; set; }

    public long Changes { get; set; }

    public long TotalChanges { get; set; }

    /// <summary>Those of <see cref="SqlRules.Settings"/> that differ from their defaults.</summary>
    public SortedDictionary<string, long> Settings { get; init; } = [];

    /// <summary>The values of <see cref="IdlePragmas"/>.</summary>
    public Dictionary<string, long> Tuning { get; init; } = [];

    public Dictionary<int, string> Stored { get; init; } = [];

    public static bool IsResting(string baton) => baton.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Null for any other baton.</summary>
    public static StreamState? Parse(string baton)
    {
        if (!IsResting(baton)) return null;
        try
        {
            var state = JsonSerializer.Deserialize<StreamState>(Base64Url.DecodeFromChars(baton.AsSpan(Prefix.Length)), Options);
            return state?.Settings.Keys.All(SqlRules.Settings.ContainsKey) == true && !state.Stored.ContainsValue(null!) ? state : null;
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            return null;
        }
    }

    public string ToBaton() => Prefix + Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(this, Options));
}
