namespace Cluster.Sqlite.Client;

internal enum StatementKind
{
    /// <summary>Also whatever is not known to be harmless.</summary>
    Write,
    Query,
    Setting,
    Begin,
    Commit,
    Rollback,
    Release,
}

/// <summary>What a SQLite connection remembers of its last write.</summary>
[Flags]
internal enum Counters
{
    None = 0,
    RowId = 1,
    Changes = 2,
    Total = 4,
}

/// <summary>One statement of a command, with what its words reveal.</summary>
internal sealed class Statement
{
    public const string ForeignKeys = "FOREIGN_KEYS", IgnoreChecks = "IGNORE_CHECK_CONSTRAINTS";

    /// <summary>The pragmas of a connection that change what its queries return.</summary>
    private static readonly HashSet<string> QuerySettings =
        ["CASE_SENSITIVE_LIKE", "REVERSE_UNORDERED_SELECTS", "AUTOMATIC_INDEX", "TRUSTED_SCHEMA"];

    /// <summary>All pragmas that belong to a connection.</summary>
    private static readonly HashSet<string> Settings =
    [
        .. QuerySettings, ForeignKeys, "RECURSIVE_TRIGGERS", IgnoreChecks, "LEGACY_ALTER_TABLE", "SECURE_DELETE",
        "ANALYSIS_LIMIT", "QUERY_ONLY", "MAX_PAGE_COUNT", "CELL_SIZE_CHECK", "COUNT_CHANGES", "READ_UNCOMMITTED", "BUSY_TIMEOUT",
        "CACHE_SIZE", "JOURNAL_SIZE_LIMIT", "MMAP_SIZE", "SYNCHRONOUS", "TEMP_STORE", "WAL_AUTOCHECKPOINT", "THREADS", "SOFT_HEAP_LIMIT",
        "FULLFSYNC", "CHECKPOINT_FULLFSYNC", "JOURNAL_MODE", "LOCKING_MODE",
    ];

    private readonly List<string> _tokens;

    /// <param name="tokens">Words are in upper case.</param>
    public Statement(string sql, List<string> tokens)
    {
        (Sql, _tokens) = (sql, tokens);
        Verb = tokens[0];
        if (tokens is ["PRAGMA", _, ".", ..]) tokens.RemoveRange(1, 2);
        if (tokens is ["PRAGMA", var name, "=" or "(", var value, ..]) Pragma = (Bare(name), Bare(value));
        if (Verb is "WITH" or "INSERT" or "REPLACE" or "UPDATE" or "DELETE")
        {
            if (tokens.Contains("INTO")) Sets = Counters.RowId | Counters.Changes;
            else if (tokens.Contains("UPDATE") || tokens.Contains("DELETE")) Sets = Counters.Changes;
        }

        Kind = Verb switch
        {
            "SELECT" or "VALUES" or "WITH" when Sets == Counters.None && !tokens.Contains("PRAGMA_DATA_VERSION") => StatementKind.Query,
            "PRAGMA" when Pragma is { } pragma && Settings.Contains(pragma.Name) => StatementKind.Setting,
            "BEGIN" => StatementKind.Begin,
            "COMMIT" or "END" => StatementKind.Commit,
            "ROLLBACK" when !tokens.Contains("TO") => StatementKind.Rollback,
            "RELEASE" => StatementKind.Release,
            _ => StatementKind.Write,
        };
        BeginsWriting = tokens is ["BEGIN", "IMMEDIATE" or "EXCLUSIVE", ..];
        for (int i = 0; i < tokens.Count; i++)
        {
            var (token, next) = (tokens[i], i + 1 < tokens.Count ? tokens[i + 1] : "");
            if (token[0] is '@' or '$' or ':' or '?') Arguments[token] = DBNull.Value;
            else if (Verb == "CREATE") CreatesTemporary |= (i == 1 || next == ".") && Bare(token) is "TEMP" or "TEMPORARY";
            else if (next == "(") Uses |= CounterOf(Bare(token));
        }

        if (CreatesTemporary) Creates = ObjectOf(tokens);
        RunsAnywhere = Kind == StatementKind.Query && Uses == Counters.None
            && !tokens.Exists(token => token.Contains("PRAGMA_", StringComparison.OrdinalIgnoreCase));
    }

    public string Sql { get; }

    public string Verb { get; }

    /// <summary>Words are in upper case, and names keep their quotes.</summary>
    public IReadOnlyList<string> Tokens => _tokens;

    public StatementKind Kind { get; }

    /// <summary>Of a pragma with a value, in upper case.</summary>
    public (string Name, string Value)? Pragma { get; }

    /// <summary>By the names in the text. The command fills in the values.</summary>
    public Dictionary<string, object> Arguments { get; } = [];

    /// <summary>The arguments that were given as decimals. SQLite gets them as text.</summary>
    public HashSet<string> Decimals { get; } = [];

    /// <summary>Null unless a context of EF Core runs it.</summary>
    public ModelRules? Rules { get; set; }

    public Counters Uses { get; }

    public Counters Sets { get; }

    public bool CreatesTemporary { get; }

    /// <summary>The temporary object that it creates.</summary>
    public TemporaryObject? Creates { get; }

    /// <summary>The temporary object that it drops, if there is one of that name.</summary>
    public TemporaryObject? Drops => Verb == "DROP" ? ObjectOf(_tokens) : null;

    /// <summary>The table of the temporary trigger that it creates.</summary>
    public string? TriggerTable => Creates is not { IsTrigger: true } ? null : _tokens[(_tokens.IndexOf("ON") + 1)..] switch
    {
        [_, ".", var name, ..] => Bare(name),
        [var name, ..] => Bare(name),
        _ => null,
    };

    public bool DropsIfExists => _tokens is ["DROP", _, "IF", "EXISTS", ..];

    /// <summary>It begins a transaction, and takes the write lock at once.</summary>
    public bool BeginsWriting { get; }

    /// <summary>Of a SAVEPOINT or RELEASE. Null unless the name is in double quotes, which makes the statement certainly valid.</summary>
    public string? Savepoint => _tokens is ["SAVEPOINT" or "RELEASE", _] or ["RELEASE", "SAVEPOINT", _] && _tokens[^1] is ['"', .., '"']
        ? _tokens[^1]
        : null;

    /// <summary>libSQL's form, which the writer takes too.</summary>
    public bool BeginsReadOnly => _tokens is ["BEGIN", "READONLY"] or ["BEGIN", "TRANSACTION", "READONLY"];

    /// <summary>A query that asks nothing about its own connection.</summary>
    public bool RunsAnywhere { get; }

    public bool ChangesQueries => Pragma is { } pragma && QuerySettings.Contains(pragma.Name);

    public static Counters CounterOf(string function) => function switch
    {
        "LAST_INSERT_ROWID" => Counters.RowId,
        "CHANGES" => Counters.Changes,
        "TOTAL_CHANGES" => Counters.Total,
        _ => Counters.None,
    };

    public static string Bare(string token) => token.Trim('"', '\'', '`', '[', ']').ToUpperInvariant();

    /// <summary>What the <see cref="DecimalCheck"/> takes for the argument.</summary>
    public object? DeclaredValueOf(string name) => Decimals.Contains(name) ? decimal.Zero : Arguments.GetValueOrDefault(name);

    public bool Mentions(string name) => _tokens.Exists(token => Bare(token) == name);

    /// <summary>Reads CREATE or DROP … KIND [IF [NOT] EXISTS] [SCHEMA.]NAME.</summary>
    private static TemporaryObject? ObjectOf(List<string> tokens)
    {
        int kindAt = tokens.FindIndex(token => token is "TABLE" or "VIEW" or "TRIGGER" or "INDEX");
        if (kindAt < 0) return null;
        var rest = tokens[(kindAt + 1)..];
        if (rest is ["IF", "NOT", "EXISTS", ..]) rest.RemoveRange(0, 3);
        if (rest is ["IF", "EXISTS", ..]) rest.RemoveRange(0, 2);
        if (rest is [_, ".", ..]) rest.RemoveRange(0, 2);
        return rest is [var name, ..] ? new(Bare(name), tokens[kindAt]) : null;
    }
}
