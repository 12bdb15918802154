using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Refuses a statement that would compute or compare a decimal inexactly, or that a model has written for other rules than its tables have
/// (docs/design/server-rules.md). A connection's authorizer tells it what the statement uses. It avoids reading the file, because that
/// would begin a transaction early.
/// </summary>
internal sealed class DecimalCheck
{
    public const string TypeName = "DECIMAL_TEXT";

    private const string TriggerMark = "-- TRIGGER ";
    private const int PassedMax = 1000;

    private readonly List<(string Database, string Table, string Column)> _used = [];

    /// <summary>The fingerprints of statements that need no second check.</summary>
    private readonly HashSet<UInt128> _passed = [];
    private readonly HashSet<string> _tables = [];
    private readonly RuledTables _ruled = new();
    private bool _callsExactFunction;
    private bool _readsJson;
    private bool _hasQuery;
    private bool _createsTable;
    private (string Database, string Table)? _altered;
    private string _tableOfTrigger = "";

    /// <summary>For a connection that has no authorizer. A statement that SQLite cannot compile passes, and fails when it runs.</summary>
    public static string? RefusalOf(string query, sqlite3 db)
    {
        var check = new DecimalCheck();
        sqlite3_set_authorizer(db, (strdelegate_authorizer)Authorize, null);
        try
        {
            int code = sqlite3_prepare_v2(db, query, out var statement);
            using (statement) return code == SQLITE_OK ? check.Refusal(db, statement, (int _) => null, model: null) : null;
        }
        finally
        {
            sqlite3_set_authorizer(db, (strdelegate_authorizer?)null, null);
        }

        int Authorize(object state, int action, string? first, string? second, string? database, string? trigger)
        {
            check.Note(action, first, second, database);
            return SQLITE_OK;
        }
    }

    /// <summary>One letter for each argument. Under one schema, a statement that has passed also passes with equal letters.</summary>
    public static string KindsOf(sqlite3_stmt statement, Func<int, object?> argument) => string.Concat(
        Enumerable.Range(1, sqlite3_bind_parameter_count(statement)).Select(number => OfArgument(argument(number), ""))
            .Select(origin => origin.IsNumber ? 'n' : origin.Source is not null ? 'd' : origin.Suspect is not null ? 's' : '-'));

    /// <summary>What the authorizer has told of the statement that was prepared last.</summary>
    public Notes Save() => new([.. _used], [.. _tables], _callsExactFunction, _readsJson);

    /// <summary>Takes the place of preparing that statement again.</summary>
    public void Restore(Notes notes)
    {
        Begin();
        _used.AddRange(notes.Used);
        _tables.UnionWith(notes.Tables);
        (_callsExactFunction, _readsJson) = (notes.CallsExactFunction, notes.ReadsJson);
    }

    /// <summary>Call before a statement is prepared.</summary>
    public void Begin()
    {
        _used.Clear();
        _tables.Clear();
        _callsExactFunction = _readsJson = _hasQuery = _createsTable = false;
        _altered = null;
    }

    /// <summary>Takes each call of the authorizer, also while <c>Refusal</c> runs.</summary>
    public void Note(int action, string? first, string? second, string? database)
    {
        if (action is SQLITE_READ or SQLITE_UPDATE && second is [_, ..]) _used.Add((database!, first!, second));
        if (action is SQLITE_READ or SQLITE_INSERT or SQLITE_UPDATE or SQLITE_DELETE) _tables.Add(first!);
        _readsJson |= action == SQLITE_FUNCTION ? DecimalFlow.GivesMember(second!) : action == SQLITE_READ && GivesElements(first!);
        if (action is SQLITE_DROP_TRIGGER or SQLITE_DROP_TEMP_TRIGGER) _tableOfTrigger = second!;
        _callsExactFunction |= action == SQLITE_FUNCTION && second!.StartsWith(DecimalFunctions.Prefix, StringComparison.Ordinal);
        _hasQuery |= action == SQLITE_SELECT;
        _createsTable |= action is SQLITE_CREATE_TABLE or SQLITE_CREATE_TEMP_TABLE;
        if (action == SQLITE_ALTER_TABLE) _altered = (first!, second!);

        // Settings and temporary objects change programs too, and no fingerprint shows them.
        if (action == SQLITE_PRAGMA ? second is not null : action != SQLITE_READ && SqlRules.Is(database, "temp")) _passed.Clear();
    }

    /// <param name="argument">The value of the parameter with that name.</param>
    public string? Refusal(sqlite3 db, sqlite3_stmt statement, Func<string, object?> argument, ModelRules? model) =>
        Refusal(db, statement, (int number) => argument(NameOf(statement, number)), model);

    /// <summary>Null if the statement may run. The authorizer must allow everything meanwhile.</summary>
    /// <param name="argument">The value of the parameter with that number. It is any decimal if the client has declared one.</param>
    /// <param name="model">Null unless a context of EF Core has sent the statement.</param>
    public string? Refusal(sqlite3 db, sqlite3_stmt statement, Func<int, object?> argument, ModelRules? model)
    {
        if (sqlite3_stmt_isexplain(statement) != 0) return null;
        try
        {
            if (RefusalOfTable(db, statement) is { } refusal) return refusal;
            string? inexact = MayUseDecimals(db, statement, argument, model) ? RefusalOfProgram(db, statement, argument) : null;
            return model is null ? inexact : _ruled.Disagreement(db, model) ?? inexact;
        }
        catch (SqliteException error)
        {
            return $"the decimals of the statement cannot be checked: {error.Message}";
        }
    }

    /// <summary>Of the statement that was prepared last. The authorizer must allow everything meanwhile.</summary>
    public bool UsesRuledTable(sqlite3 db) => Aside(() => _ruled.ContainAny(db, [.. _tables]));

    /// <summary>A hash of the text, the kinds of its arguments, and the version of the schema that this connection has parsed.</summary>
    private static UInt128 FingerprintOf(sqlite3 db, sqlite3_stmt statement, Func<int, object?> argument)
    {
        string text = $"{RuledTables.SchemaOf(db)} {KindsOf(statement, argument)} {sqlite3_sql(statement).utf8_to_string()}";
        return BitConverter.ToUInt128(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    private static string NameOf(sqlite3_stmt statement, int parameter) =>
        sqlite3_bind_parameter_name(statement, parameter).utf8_to_string() ?? $"?{parameter}";

    /// <summary>Null for the column of a view.</summary>
    private static string? TypeOf(sqlite3 db, string? database, string table, string column) =>
        sqlite3_table_column_metadata(db, database, table, column, out string? type, out _, out _, out _, out _) == SQLITE_OK
            ? type ?? ""
            : null;

    private static bool GivesElements(string table) => table is "json_each" or "json_tree" or "jsonb_each" or "jsonb_tree";

    private static bool IsDecimal(string? type) => type?.StartsWith(TypeName, StringComparison.OrdinalIgnoreCase) == true;

    private static DecimalOrigin OfColumn(string table, string column, string? type)
    {
        if (IsDecimal(type)) return new($"{table}.{column}");
        bool isNumber = type?.ToUpperInvariant() is { } name && (name.Contains("INT") || name == "REAL");
        return isNumber ? DecimalOrigin.Number : DecimalOrigin.Other;
    }

    private static DecimalOrigin OfArgument(object? value, string name) => value switch
    {
        long or int or short or byte or double or float => DecimalOrigin.Number,
        decimal => new(name),
        string text when decimal.TryParse(
            text, NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out _) =>
            new(Suspect: name),
        _ => DecimalOrigin.Other,
    };

    /// <summary>Where a query finds those columns in the table's records. Null for a view or a virtual table.</summary>
    private static RowOrigins? LayoutOf(sqlite3 db, string? database, string table, IEnumerable<string> names)
    {
        var columns = names.Select(name => (Name: name, Type: TypeOf(db, database, table, name))).ToList();
        if (columns.Exists(column => column.Type is null)) return null;
        string list = string.Join(", ", columns.Select(column => SqlText.Quote(column.Name)));
        string source = database is null ? SqlText.Quote(table) : $"{SqlText.Quote(database)}.{SqlText.Quote(table)}";
        var program = Instruction.ProgramsOf(db, $"SELECT {list} FROM {source} NOT INDEXED")[0];
        if (program.Find(step => step.Opcode == "OpenRead") is not { } open) return null;
        int firstResult = program.Find(step => step.Opcode == "ResultRow")!.P1;

        // A generated column that is not stored gets an affinity after it has been computed from others.
        var computed = program.Where(step => step.Opcode == "Affinity").Select(step => step.P1).ToHashSet();
        var row = new RowOrigins(open);
        foreach (var read in program.Where(step => step.Opcode == "Column" && !computed.Contains(step.P3)))
            if (columns.ElementAtOrDefault(read.P3 - firstResult) is ({ } name, var type)) row.Add(read.P2, OfColumn(table, name, type));
        return row;
    }

    /// <summary>The REINDEX is never run. Its program shows how the fields of each index come from the table's.</summary>
    private static List<RowOrigins> IndexesOf(sqlite3 db, string database, string table, RowOrigins layout)
    {
        var program = Instruction.ProgramsOf(db, $"REINDEX {SqlText.Quote(database)}.{SqlText.Quote(table)}")[0];
        return new DecimalFlow(program, _ => layout, _ => DecimalOrigin.Other).Indexes();
    }

    /// <summary>For a question that compiles other statements, whose columns this one does not use.</summary>
    private bool Aside(Func<bool> ask)
    {
        int usedCount = _used.Count;
        bool answer = ask();
        _used.RemoveRange(usedCount, _used.Count - usedCount);
        return answer;
    }

    /// <summary>Of a statement that creates or alters one.</summary>
    private string? RefusalOfTable(sqlite3 db, sqlite3_stmt statement)
    {
        if (_createsTable && !_hasQuery) return TableCheck.RefusalOfNew(sqlite3_sql(statement).utf8_to_string());
        if (_altered is not var (database, table)) return null;
        string alter = sqlite3_sql(statement).utf8_to_string();
        var tokens = SqlText.Split(alter)[0].Tokens;
        if (!tokens.Contains("CHECK") && !tokens.Contains("AS")) return null;
        using var all = Instruction.Compile(db, $"SELECT * FROM {SqlText.Quote(database)}.{SqlText.Quote(table)}");
        bool hasDecimals = TableCheck.MayHaveDecimals(alter) || _ruled.ContainAny(db, [table])
            || Enumerable.Range(0, sqlite3_column_count(all)).Any(i => IsDecimal(sqlite3_column_decltype(all, i).utf8_to_string()));
        return hasDecimals ? TableCheck.RefusalOfAltered(db, database, table, alter) : null;
    }

    private string? RefusalOfProgram(sqlite3 db, sqlite3_stmt statement, Func<int, object?> argument)
    {
        var fingerprint = FingerprintOf(db, statement, argument);
        if (_passed.Contains(fingerprint) || Follow(db, statement, argument) is null)
        {
            if (_passed.Count >= PassedMax) _passed.Clear();
            _passed.Add(fingerprint);
            return null;
        }

        // Another connection may have mended a view or a trigger. Only a read makes this one notice.
        sqlite3_exec(db, "SELECT 1 FROM sqlite_master LIMIT 0");
        return Follow(db, statement, argument);
    }

    private bool MayUseDecimals(sqlite3 db, sqlite3_stmt statement, Func<int, object?> argument, ModelRules? model)
    {
        if (_callsExactFunction || _used.Exists(column => IsDecimal(TypeOf(db, column.Database, column.Table, column.Column)))) return true;

        // Parameters and JSON have no column that shows the rules, and other databases keep SQLite's arithmetic.
        bool hasDecimal = false;
        for (int number = sqlite3_bind_parameter_count(statement); number > 0; number--) hasDecimal |= argument(number) is decimal;
        if (!hasDecimal && !_readsJson) return false;
        if (model is { Server: not "" }) return true;
        if (_tables.Any(table => RuledTables.IsStored(db, table))) return UsesRuledTable(db);

        // Without a table, it follows its model, or else its database.
        return model is null && Aside(() => _ruled.Exist(db));
    }

    private string? Follow(sqlite3 db, sqlite3_stmt statement, Func<int, object?> argument)
    {
        var programs = Instruction.ProgramsOf(db, sqlite3_sql(statement).utf8_to_string());
        var used = _used.Distinct().ToList();
        var tables = used.GroupBy(column => (column.Database, column.Table), column => column.Column)
            .Select(table => (Name: table.Key, Layout: LayoutOf(db, table.Key.Database, table.Key.Table, table)))
            .Where(table => table.Layout is not null).ToList();
        List<RowOrigins>? indexes = null;
        bool hasElements = used.Exists(column => GivesElements(column.Table));
        string? refusal = RefusalIn(programs[0], number => OfArgument(argument(number), NameOf(statement, number)));
        foreach (var program in programs.Skip(1).Where(program => program[0].P4.StartsWith(TriggerMark, StringComparison.Ordinal)))
        {
            if (refusal is not null) break;
            string trigger = program[0].P4[TriggerMark.Length..];
            if (RefusalIn(program, RowsOfTrigger(db, trigger)) is { } cause) refusal = $"in the trigger {trigger}, {cause}";
        }

        return refusal;

        string? RefusalIn(List<Instruction> program, Func<int, DecimalOrigin> input) =>
            new DecimalFlow(program, Stored, input) { HasElements = hasElements }.Refusal();

        // The operands are the root page and the database.
        RowOrigins Stored(Instruction open)
        {
            bool IsOpened(RowOrigins? rows) => rows!.Open.P2 == open.P2 && rows.Open.P3 == open.P3;
            if (tables.Find(table => IsOpened(table.Layout)).Layout is { } found) return found;
            var index = new RowOrigins(open);
            if (index.Collations is []) return index;
            indexes ??= [.. tables.SelectMany(table => IndexesOf(db, table.Name.Database, table.Name.Table, table.Layout!))];
            if (indexes.Find(IsOpened) is { } fields) index.AddAll(fields);

            // The layouts have only the columns that the statement names.
            foreach (var (position, collation) in index.Collations.Index())
                if (collation.EndsWith(RuleCollations.Decimal, StringComparison.Ordinal)) index.Add(position, new(NamesOfDecimals()));
            return index;
        }

        string NamesOfDecimals() => string.Join(" or ", used
            .Select(column => OfColumn(column.Table, column.Column, TypeOf(db, column.Database, column.Table, column.Column)).Source)
            .OfType<string>().DefaultIfEmpty("an index"));
    }

    /// <summary>A trigger's inputs are the row ID and the columns of the old row, and then those of the new one.</summary>
    private Func<int, DecimalOrigin> RowsOfTrigger(sqlite3 db, string trigger)
    {
        // This is never run. It makes SQLite name the trigger's table to the authorizer.
        Instruction.Compile(db, $"DROP TRIGGER {SqlText.Quote(trigger)}").Dispose();
        string table = _tableOfTrigger;
        using var all = Instruction.Compile(db, $"SELECT * FROM {SqlText.Quote(table)}");
        var columns = Enumerable.Range(0, sqlite3_column_count(all))
            .Select(i => (Name: sqlite3_column_name(all, i).utf8_to_string(), Type: sqlite3_column_decltype(all, i).utf8_to_string()))
            .ToList();

        // Only a table with row IDs has its records in the order of the inputs.
        var layout = LayoutOf(db, database: null, table, columns.Select(column => column.Name));
        return number => ((number % (columns.Count + 1)) - 1) switch
        {
            < 0 => DecimalOrigin.Number,
            var position when layout is { Collations: [] } => layout[position],
            var position => OfColumn(table, columns[position].Name, columns[position].Type),
        };
    }

    internal sealed record Notes(
        (string Database, string Table, string Column)[] Used, string[] Tables, bool CallsExactFunction, bool ReadsJson);
}
