using System.CommandLine;
using Cluster.Commands.Collections;

namespace Cluster.Node.Verbs.Recovery;

/// <summary>The data that a restore or an undo may change. It is of exactly one kind.</summary>
internal abstract record NamedData
{
    /// <param name="Database">Null for all.</param>
    /// <param name="DatabaseCount">How many are all.</param>
    public sealed record Keys(string Pattern, int? Database, int DatabaseCount = Databases.CountMax) : NamedData
    {
        public IReadOnlyList<int> InDatabases => Database is { } only ? [only] : [.. Enumerable.Range(0, DatabaseCount)];
    }

    /// <param name="Collection">Null for all.</param>
    public sealed record Documents(string Bucket, string? Collection) : NamedData;

    /// <param name="Tables">Empty for all.</param>
    public sealed record Rows(string Database, IReadOnlyList<string> Tables) : NamedData;

    /// <param name="Actor">A persistence id, or null for the whole journal.</param>
    public sealed record Events(string Journal, string? Actor) : NamedData;
}

/// <summary>The options with which `archive restore` and `archive undo` name their data.</summary>
internal sealed class DataOptions
{
    public const string Kinds = "--keys PATTERN, --bucket NAME, --sqlite NAME or --journal NAME";

    private readonly Option<string?> _keys = new("--keys")
    {
        Description = "The Redis keys, as a SCAN MATCH pattern; '*' matches all.",
        HelpName = "PATTERN",
    };
    private readonly Option<int?> _database = SharedOptions.Database("With --keys: only this database.");

    /// <summary>The console passes the number of databases on which it has checked its caller's rights.</summary>
    private readonly Option<int> _databaseCount = new("--database-count") { Hidden = true, DefaultValueFactory = _ => Databases.CountMax };

    private readonly Option<string?> _bucket = Name("--bucket", "The documents of this bucket.");
    private readonly Option<string?> _collection = Name("--collection", "With --bucket: only this collection.");
    private readonly Option<string?> _sqlite = Name("--sqlite", "The rows of this SQLite database.");
    private readonly Option<string[]> _tables = new("--table")
    {
        Description = "With --sqlite: only this table; may be repeated.",
        HelpName = "NAME",
        DefaultValueFactory = _ => [],
    };
    private readonly Option<string?> _journal = Name("--journal", "The events of this journal.");
    private readonly Option<string?> _actor = new("--actor")
    {
        Description = "With --journal: only the actor with this persistence id.",
        HelpName = "ID",
    };

    public void AddTo(Command command)
    {
        foreach (var option in (Option[])[_keys, _database, _bucket, _collection, _sqlite, _tables, _journal, _actor]) command.Add(option);
        command.Add(_databaseCount);
    }

    /// <summary>Returns null if the options name no data.</summary>
    /// <exception cref="NodeRefusedException">They do not fit together.</exception>
    public NamedData? Read(ParseResult parsed)
    {
        List<NamedData> named = [];
        int count = Math.Clamp(parsed.GetValue(_databaseCount), 1, Databases.CountMax);
        if (parsed.GetValue(_keys) is { } pattern) named.Add(new NamedData.Keys(pattern, parsed.GetValue(_database), count));
        else if (parsed.GetValue(_database) is not null) throw new NodeRefusedException("--db requires --keys");
        if (parsed.GetValue(_bucket) is { } bucket) named.Add(new NamedData.Documents(bucket, parsed.GetValue(_collection)));
        else if (parsed.GetValue(_collection) is not null) throw new NodeRefusedException("--collection requires --bucket");
        if (parsed.GetValue(_sqlite) is { } database) named.Add(new NamedData.Rows(database, parsed.GetValue(_tables)!));
        else if (parsed.GetValue(_tables)!.Length > 0) throw new NodeRefusedException("--table requires --sqlite");
        if (parsed.GetValue(_journal) is { } journal) named.Add(new NamedData.Events(journal, parsed.GetValue(_actor)));
        else if (parsed.GetValue(_actor) is not null) throw new NodeRefusedException("--actor requires --journal");
        return named.Count > 1 ? throw new NodeRefusedException($"specify only one of {Kinds}") : named.SingleOrDefault();
    }

    private static Option<string?> Name(string option, string text) => new(option) { HelpName = "NAME", Description = text };
}
