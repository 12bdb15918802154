using System.Collections.Frozen;
using static SQLitePCL.raw;

namespace Cluster.Node.SqliteCluster;

/// <summary>What the SQL of clients may do. It must reach no other file, and leave the WAL and the file's header to the node.</summary>
internal static class SqlRules
{
    /// <summary>A temporary table of each connection.</summary>
    public const string OwnTable = "_cluster_reset";

    /// <summary>They take an argument, and leave the connection as it is.</summary>
    private static readonly FrozenSet<string> Commands = Set(
        "application_id foreign_key_check foreign_key_list incremental_vacuum index_info index_list index_xinfo integrity_check optimize "
        + "quick_check table_info table_list table_xinfo user_version");

    private static readonly FrozenSet<string> StreamSettings = Set(
        "analysis_limit automatic_index case_sensitive_like defer_foreign_keys foreign_keys ignore_check_constraints legacy_alter_table "
        + "read_uncommitted recursive_triggers reverse_unordered_selects secure_delete synchronous");

    private static readonly FrozenSet<string> Readable = Set(
        "auto_vacuum busy_timeout cache_size collation_list compile_options data_version database_list encoding freelist_count "
        + "function_list journal_mode locking_mode max_page_count module_list page_count page_size pragma_list query_only schema_version");

    private static readonly FrozenSet<string> Modules = Set("fts3 fts3tokenize fts4 fts4aux fts5 fts5vocab geopoly rtree rtree_i32");
    private static readonly FrozenSet<string> ForbiddenFunctions = Set("fts3_tokenizer load_extension");

    /// <summary>Null if an action of SQLite's authorizer is allowed.</summary>
    /// <param name="isVacuum">A VACUUM runs. It attaches a file without a name, unless it has an INTO.</param>
    public static string? Refusal(int action, string? first, string? second, bool isVacuum) => action switch
    {
        SQLITE_ATTACH or SQLITE_DETACH when !isVacuum || first != "" => "ATTACH and VACUUM INTO are not allowed: SQL reaches no other file",
        SQLITE_PRAGMA when !AllowsPragma(first!, second) => $"PRAGMA {first} is not allowed{(second is null ? "" : " with this value")}: "
            + (Is(first, "writable_schema")
                ? "import a database that has virtual tables with .backup, not .dump (docs/sqlite/cluster.md)"
                : "the node manages the file, its locks and its cache, so remove the statement"),
        SQLITE_FUNCTION when ForbiddenFunctions.Contains(second!) => $"the function {second} is not allowed",
        SQLITE_CREATE_VTABLE when !Modules.Contains(second!) => $"the module {second} is not allowed",
        not SQLITE_PRAGMA when Is(first, OwnTable) || Is(second, OwnTable) => $"the name {OwnTable} is reserved",
        _ => null,
    };

    /// <summary>Whether the action leaves something in the connection that the next stream must not find.</summary>
    public static bool LeavesState(int action, string? first, string? second, string? database) => action == SQLITE_PRAGMA
        ? second is not null && (StreamSettings.Contains(first!) || Is(database, "temp"))
        : action != SQLITE_READ && Is(database, "temp");

    private static bool AllowsPragma(string name, string? value) => Commands.Contains(name) || StreamSettings.Contains(name)
        || (value is null ? Readable.Contains(name) : Is(name, "journal_mode") && Is(value, "wal"));

    private static bool Is(string? text, string word) => word.Equals(text, StringComparison.OrdinalIgnoreCase);

    private static FrozenSet<string> Set(string words) => words.Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);
}
