using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The functions and the collation that EF Core's SQL expects. The server uses it too, so the writer and a replica file answer
/// alike. Indexes may depend on the results, which therefore must not change. An exception that left a callback would end the process.
/// </summary>
internal static class EntityFunctions
{
    public const int Innocuous = 0x200000;
    public const int Pure = SQLITE_DETERMINISTIC | Innocuous;

    // The timeout covers a match, but not the construction of the automaton.
    private const int PatternLengthMax = 1000, PatternsMax = 32;
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);
    private static readonly ConcurrentDictionary<string, Regex> Patterns = new();

    // Scale 1 at least and no further zeros, as Microsoft.Data.Sqlite stores decimals. EF Core compares them as text.
    private static readonly string DecimalFormat = "0.0" + new string('#', 27);

    public static void Register(sqlite3 db)
    {
        Scalar(db, "regexp", 2, values => IsMatch(Text(values[0]), Text(values[1])) ? 1 : 0);
        Scalar(db, "ef_negate", 1, values => -Number(values[0]));
        Binary(db, "ef_add", (a, b) => a + b);
        Binary(db, "ef_multiply", (a, b) => a * b);
        Binary(db, "ef_divide", (a, b) => b == 0 ? null : a / b);
        Binary(db, "ef_mod", (a, b) => b == 0 ? null : a % b);
        Binary(db, "ef_compare", (a, b) => a.CompareTo(b));
        Aggregate(db, "ef_sum", decimal.Add);
        Aggregate(db, "ef_avg", decimal.Add, isMean: true);
        Aggregate(db, "ef_min", Math.Min);
        Aggregate(db, "ef_max", Math.Max);
        Check(sqlite3_create_collation(
            db, "EF_DECIMAL", null, (object _, string a, string b) => RuleCollations.CompareAs(a, b, RuleCollations.ParseDecimal)));
        RuleFunctions.Register(db);
    }

    public static void Scalar(sqlite3 db, string name, int arity, Func<sqlite3_value[], object?> compute) =>
        Check(sqlite3_create_function(db, name, arity, Pure, null, (context, _, values) =>
            Guard(context, name, () => Return(context, Array.Exists(values, IsNull) ? null : compute(values)))));

    public static string Text(sqlite3_value value) => sqlite3_value_text(value).utf8_to_string() ?? "";

    public static decimal Number(sqlite3_value value) =>
        RuleCollations.ParseDecimal(Text(value)) ?? throw new FormatException("an argument is not a decimal");

    private static bool IsMatch(string pattern, string text) => Patterns.GetOrAdd(pattern, Compile).IsMatch(text);

    private static Regex Compile(string pattern)
    {
        if (pattern.Length > PatternLengthMax) throw new ArgumentException($"the pattern is longer than {PatternLengthMax} characters");
        if (Patterns.Count >= PatternsMax) Patterns.Clear();
        try
        {
            return new(pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant, MatchTimeout);
        }
        catch (NotSupportedException)
        {
            // Lookarounds, backreferences and large counts need backtracking.
            return new(pattern, RegexOptions.CultureInvariant, MatchTimeout);
        }
    }

    public static void Binary(sqlite3 db, string name, Func<decimal, decimal, object?> compute) =>
        Scalar(db, name, 2, values => compute(Number(values[0]), Number(values[1])));

    public static void Aggregate(sqlite3 db, string name, Func<decimal, decimal, decimal> fold, bool isMean = false) =>
        Check(sqlite3_create_function(
            db, name, 1, Pure, null,
            (context, _, values) => Guard(context, name, () =>
            {
                if (IsNull(values[0])) return;
                decimal next = Number(values[0]);
                context.state = context.state is Total total ? new Total(fold(total.Value, next), total.Count + 1) : new Total(next, 1);
            }),
            (context, _) => Return(context, context.state is Total total ? total.Value / (isMean ? total.Count : 1) : null)));

    private static void Guard(sqlite3_context context, string name, Action work)
    {
        try
        {
            work();
        }
        catch (Exception error)
        {
            sqlite3_result_error(context, $"{name}: {error.Message}");
        }
    }

    private static void Return(sqlite3_context context, object? result)
    {
        if (result is decimal number) sqlite3_result_text(context, number.ToString(DecimalFormat, CultureInfo.InvariantCulture));
        else if (result is int integer) sqlite3_result_int(context, integer);
        else if (result is long large) sqlite3_result_int64(context, large);
        else if (result is double real) sqlite3_result_double(context, real);
        else if (result is string text) sqlite3_result_text(context, text);
        else sqlite3_result_null(context);
    }

    private static bool IsNull(sqlite3_value value) => sqlite3_value_type(value) == SQLITE_NULL;

    private static void Check(int code)
    {
        if (code != SQLITE_OK) throw new InvalidOperationException($"SQLite refused a function: {sqlite3_errstr(code).utf8_to_string()}");
    }

    private sealed record Total(decimal Value, long Count);
}
