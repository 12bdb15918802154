using System.Collections.Frozen;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// What the SQL of clients may do, on a node and on a file that stands in for one. It must reach no other file, and leave the WAL and the
/// file's header alone.
/// </summary>
internal static class SqlRules
{
    public const string CaseSensitiveLike = "case_sensitive_like";

    /// <summary>The pragmas that belong to a stream, with their defaults. Any value of the first one changes LIKE for good.</summary>
    public static readonly FrozenDictionary<string, long> Settings = new Dictionary<string, long>
    {
        [CaseSensitiveLike] = -1, ["analysis_limit"] = 0, ["automatic_index"] = 1, ["cell_size_check"] = 0, ["count_changes"] = 0,
        ["defer_foreign_keys"] = 0, ["foreign_keys"] = 1, ["ignore_check_constraints"] = 0, ["legacy_alter_table"] = 0,
        ["max_page_count"] = uint.MaxValue - 1, ["query_only"] = 0, ["read_uncommitted"] = 0, ["recursive_triggers"] = 0,
        ["reverse_unordered_selects"] = 0, ["secure_delete"] = 0, ["trusted_schema"] = 1,
    }.ToFrozenDictionary();

    /// <summary>They take an argument, and leave the connection as it is.</summary>
    private static readonly FrozenSet<string> Commands = Set(
        "application_id foreign_key_check foreign_key_list incremental_vacuum index_info index_list index_xinfo integrity_check optimize "
        + "quick_check shrink_memory table_info table_list table_xinfo user_version");

    private static readonly FrozenSet<string> Readable = Set(
        "auto_vacuum cache_spill collation_list compile_options data_version database_list encoding freelist_count "
        + "function_list journal_mode locking_mode module_list page_count page_size pragma_list schema_version");

    private static readonly FrozenSet<string> Modules = Set("fts3 fts3tokenize fts4 fts4aux fts5 fts5vocab geopoly rtree rtree_i32");
    private static readonly FrozenSet<string> ForbiddenFunctions = Set("fts3_tokenizer load_extension");

    /// <summary>Null if an action of SQLite's authorizer is allowed.</summary>
    /// <param name="isVacuum">A VACUUM runs. It attaches a file without a name, unless it has an INTO.</param>
    public static string? Refusal(int action, string? first, string? second, bool isVacuum) => action switch
    {
        SQLITE_ATTACH or SQLITE_DETACH when !isVacuum || first != "" => "ATTACH and VACUUM INTO are not allowed: SQL has only one database",
        SQLITE_PRAGMA when !AllowsPragma(first!, second) => $"PRAGMA {first} is not allowed{(second is null ? "" : " with this value")}: "
            + (Is(first, "writable_schema")
                ? "use `cluster sqlite import`, not .dump, for a database that has virtual tables"
                : "it is unknown, or would change what the node manages (docs/sqlite/sql.md)"),
        SQLITE_FUNCTION when ForbiddenFunctions.Contains(second!) => $"the function {second} is not allowed",
        SQLITE_CREATE_VTABLE when !Modules.Contains(second!) => $"the module {second} is not allowed",
        _ => null,
    };

    private static bool AllowsPragma(string name, string? value) =>
        Commands.Contains(name) || Settings.ContainsKey(name) || (value is null && (Readable.Contains(name) || IdlePragmas.IsNumber(name)));

    public static bool Is(string? text, string word) => word.Equals(text, StringComparison.OrdinalIgnoreCase);

    private static FrozenSet<string> Set(string words) => words.Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);
}
