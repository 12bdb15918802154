using Cluster.Sqlite.Client;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Server.Sqlite.Sql;

/// <summary>A prepared statement: its arguments and its columns.</summary>
internal sealed class SqlStatement(sqlite3_stmt handle, string keyword) : IDisposable
{
    /// <summary>Covers the JSON around a name.</summary>
    private const int NameBytes = 32;
    private const int PreparationsCounter = 5, MemoryCounter = 99;

    public sqlite3_stmt Handle => handle;

    public string Keyword => keyword;

    public bool IsReadOnly => sqlite3_stmt_readonly(handle) != 0;

    /// <summary>One pragma reports that it does not, and may.</summary>
    public bool Writes => !IsExplain && (Pragma == "optimize" || !IsReadOnly);

    public bool ChangesRows => Writes && keyword is "INSERT" or "REPLACE" or "UPDATE" or "DELETE" or "WITH";

    /// <summary>It has no effect that a rollback would leave.</summary>
    public bool IsUndoable => keyword is not ("BEGIN" or "SAVEPOINT" or "RELEASE" or "ROLLBACK" or "COMMIT" or "END" or "VACUUM");

    public string? Pragma { get; init; }

    /// <summary>A pragma that concerns only its connection.</summary>
    public bool IsSetting { get; init; }

    /// <summary>It gives such a pragma a value, or creates a temporary object.</summary>
    public bool IsTransient { get; init; }

    /// <summary>It writes only temporary objects.</summary>
    public bool IsTemporary { get; init; }

    /// <summary>What the <see cref="DecimalCheck"/> takes for the bound values, in the order of their parameters.</summary>
    public object?[] Arguments { get; private set; } = [];

    /// <summary>Null unless a context of EF Core has sent it.</summary>
    public ModelRules? Rules { get; set; }

    /// <summary>The <see cref="DecimalCheck.KindsOf"/> the arguments, and the rules, with which it has last passed that check.</summary>
    public string? PassedKinds { get; set; }

    /// <summary>It belongs to <see cref="KeptStatements"/>, and its disposal only frees its arguments.</summary>
    public bool IsKept { get; set; }

    public int ProgramBytes => sqlite3_stmt_status(handle, MemoryCounter, 0);

    public bool WasPreparedAgain => sqlite3_stmt_status(handle, PreparationsCounter, 0) > 0;

    private bool IsExplain => sqlite3_stmt_isexplain(handle) != 0;

    /// <summary>Returns SQLite's result code.</summary>
    /// <param name="value">The content of a <see cref="HranaValue"/>.</param>
    public static int Bind(sqlite3_stmt statement, int parameter, object? value) => value switch
    {
        long number => sqlite3_bind_int64(statement, parameter, number),
        double number => sqlite3_bind_double(statement, parameter, number),
        string text => sqlite3_bind_text(statement, parameter, text),
        RawText { Bytes: [] } => sqlite3_bind_text(statement, parameter, ""),
        RawText text => sqlite3_bind_text(statement, parameter, text.Bytes),
        byte[] bytes => sqlite3_bind_blob(statement, parameter, bytes),
        _ => sqlite3_bind_null(statement, parameter),
    };

    public void Bind(HranaValue[] positional, HranaArgument[] named)
    {
        int count = sqlite3_bind_parameter_count(handle);
        if (positional.Length > count) throw StatementException.Arguments($"{positional.Length} arguments for {count} parameters");
        var byName = new Dictionary<string, HranaArgument>(named.Length);
        foreach (var argument in named) byName[argument.Name] = argument;
        Arguments = new object?[count];
        for (int i = 1; i <= count; i++)
        {
            string? name = named is [] && i <= positional.Length ? null : NameOf(i);
            var given = name is null ? null : byName.GetValueOrDefault(name) ?? byName.GetValueOrDefault(name[1..]);
            if (given is null && i > positional.Length) throw StatementException.Arguments($"{name ?? $"?{i}"} has no value");
            var value = given?.Value ?? positional[i - 1];
            Arguments[i - 1] = given is { IsDecimal: true } ? decimal.Zero : value.Content;
            int code = Bind(handle, i, value.Content);
            if (code != SQLITE_OK) throw new StatementException(code, sqlite3_errstr(code).utf8_to_string());
        }
    }

    public StatementDescription Describe(ResultBudget budget)
    {
        string?[] parameters = [.. Enumerable.Range(1, sqlite3_bind_parameter_count(handle)).Select(NameOf)];
        budget.Add(parameters.Sum(name => NameBytes + (name?.Length ?? 0L)));
        return new(parameters, Columns(budget), IsExplain, IsReadOnly && !Writes, IsTransient);
    }

    public SqlColumn[] Columns(ResultBudget? budget)
    {
        var columns = new SqlColumn[sqlite3_column_count(handle)];
        for (int i = 0; i < columns.Length; i++)
        {
            var column = columns[i] = new(
                sqlite3_column_name(handle, i).utf8_to_string() ?? "", sqlite3_column_decltype(handle, i).utf8_to_string(),
                sqlite3_column_table_name(handle, i).utf8_to_string(), sqlite3_column_origin_name(handle, i).utf8_to_string());
            budget?.Add(NameBytes + column.Name.Length + $"{column.DeclaredType}{column.Table}{column.Origin}".Length);
        }

        return columns;
    }

    public void Dispose()
    {
        Arguments = [];
        if (IsKept) sqlite3_clear_bindings(handle);
        else handle.Dispose();
    }

    private string? NameOf(int parameter) => sqlite3_bind_parameter_name(handle, parameter).utf8_to_string();
}
