using System.Collections.Frozen;
using System.Globalization;

namespace Cluster.Sqlite.Client;

/// <summary>Pragmas that have no effect, because the node manages the file, its locks and its cache. Names are in lower case.</summary>
internal static class IdlePragmas
{
    private static readonly FrozenDictionary<string, Number> Numbers = new Dictionary<string, Number>
    {
        ["busy_timeout"] = new(0, Echoes: true), ["journal_size_limit"] = new(-1, Echoes: true), ["mmap_size"] = new(0, Echoes: true),
        ["wal_autocheckpoint"] = new(1000, Echoes: true), ["threads"] = new(0, Echoes: true), ["soft_heap_limit"] = new(0, Echoes: true),
        ["cache_size"] = new(-2000), ["fullfsync"] = new(0), ["checkpoint_fullfsync"] = new(0), ["synchronous"] = new(2),
        ["temp_store"] = new(0),
    }.ToFrozenDictionary();

    public static bool IsNumber(string name) => Numbers.ContainsKey(name);

    /// <summary>The query that takes the pragma's place. Empty if it returns nothing, and null for any other pragma.</summary>
    /// <param name="tuning">The stream's values, which it can read back.</param>
    public static string? Answer(string name, string? value, Dictionary<string, long> tuning)
    {
        if (Numbers.TryGetValue(name, out var number))
        {
            if (value is not null) tuning[name] = Parse(value);
            string current = tuning.GetValueOrDefault(name, number.Default).ToString(CultureInfo.InvariantCulture);
            return value is null || number.Echoes ? $"SELECT {current} AS {(name == "busy_timeout" ? "timeout" : name)}" : "";
        }

        return (name, value) switch
        {
            ("journal_mode", _) => "SELECT 'wal' AS journal_mode",
            ("locking_mode", _) => "SELECT 'normal' AS locking_mode",
            ("wal_checkpoint", _) => "SELECT 0 AS busy, 0 AS log, 0 AS checkpointed",
            ("page_size" or "auto_vacuum" or "cache_spill", not null) => "",
            ("writable_schema" or "legacy_file_format", not null) when Parse(value) == 0 => "",
            ("short_column_names", not null) when Parse(value) == 1 => "",
            ("encoding", not null) when value.ToLowerInvariant() is "utf-8" or "utf8" => "",
            _ => null,
        };
    }

    public static long Parse(string value) => value.ToLowerInvariant() switch
    {
        "on" or "yes" or "true" or "normal" or "file" => 1,
        "full" or "memory" => 2,
        "extra" => 3,
        _ => long.TryParse(value, CultureInfo.InvariantCulture, out long number) ? number : 0,
    };

    /// <param name="Echoes">Setting it returns a row.</param>
    private sealed record Number(long Default, bool Echoes = false);
}
