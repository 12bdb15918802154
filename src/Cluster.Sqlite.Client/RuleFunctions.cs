using System.Globalization;
using System.Text;
using SQLitePCL;
using static Cluster.Sqlite.Client.EntityFunctions;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>The functions in the queries of models that follow another server's rules. Their results must not change.</summary>
internal static class RuleFunctions
{
    public const string Lower = "ef_lower", Upper = "ef_upper", Glob = "ef_glob", Round = "ef_round", Divisor = "ef_divisor";
    public const string Ticks = "ef_ticks", AddTicks = "ef_add_ticks", AddMonths = "ef_add_months", RoundTime = "ef_round_time";
    public const string RowCount = "ef_row_count", Utc = "ef_utc";

    private const string TimeFormat = "yyyy-MM-dd HH:mm:ss.FFFFFFF";
    private const int DateLength = 10, ScaleMax = 28;

    public static void Register(sqlite3 db)
    {
        RuleCollations.Register(db);
        DecimalFunctions.Register(db);
        Scalar(db, Lower, 1, values => Text(values[0]).ToLowerInvariant());
        Scalar(db, Upper, 1, values => Text(values[0]).ToUpperInvariant());
        Scalar(db, Glob, 3, values => GlobOf(Text(values[0]), Text(values[1]), hasSets: sqlite3_value_int(values[2]) != 0));
        Scalar(db, Round, 3, values =>
            DecimalFunctions.Rounded(values[0], sqlite3_value_int(values[1]), (MidpointRounding)sqlite3_value_int(values[2])));
        Scalar(db, Divisor, 1, values => NotZero(values[0]));
        Scalar(db, RowCount, 1, values => NotNegative(sqlite3_value_int64(values[0])));
        Scalar(db, Utc, 1, values => Time(Text(values[0])).UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture));
        Scalar(db, Ticks, 1, values => Time(Text(values[0])).UtcTicks);
        Scalar(db, AddTicks, 2, values => Moved(Text(values[0]), time => time.AddTicks(sqlite3_value_int64(values[1]))));
        Scalar(db, RoundTime, 2, values =>
            Moved(Text(values[0]), time => time.AddTicks(ToNearestUnit(time.Ticks, sqlite3_value_int(values[1])))));
        Scalar(db, AddMonths, 2, values => Moved(Text(values[0]), time => time.AddMonths(checked((int)sqlite3_value_int64(values[1])))));
    }

    /// <summary>The result has exactly that many decimal places, as far as a decimal can hold them.</summary>
    public static decimal WithScale(decimal number, int scale, MidpointRounding mode = MidpointRounding.AwayFromZero)
    {
        byte places = (byte)Math.Min(scale, ScaleMax);
        return Math.Round(number, places, mode) + new decimal(0, 0, 0, isNegative: false, places);
    }

    /// <summary>The ticks that round a time to that many decimal places of a second. The last unit of all time is rounded down.</summary>
    public static long ToNearestUnit(long ticks, int places)
    {
        long unit = (long)Math.Pow(10, 7 - Math.Clamp(places, 0, 7));
        long rest = ticks % unit;
        return 2 * rest >= unit && ticks - rest + unit <= DateTime.MaxValue.Ticks ? unit - rest : -rest;
    }

    private static long NotNegative(long rows) => rows >= 0 ? rows : throw new ArgumentException("Take and Skip must not be negative");

    private static object NotZero(sqlite3_value value) => sqlite3_value_type(value) switch
    {
        _ when sqlite3_value_double(value) == 0 => throw new DivideByZeroException("division by zero"),
        SQLITE_INTEGER => sqlite3_value_int64(value),
        SQLITE_FLOAT => sqlite3_value_double(value),
        _ => Text(value),
    };

    private static DateTimeOffset Time(string text) =>
        RuleCollations.ParseInstant(text) ?? throw new FormatException("an argument is not a date");

    /// <summary>The result has the form of the argument: a date, a time, or a time with an offset.</summary>
    private static string Moved(string text, Func<DateTimeOffset, DateTimeOffset> move)
    {
        string format = text switch
        {
            { Length: DateLength } => "yyyy-MM-dd",
            [.., '+' or '-', _, _, ':', _, _] => TimeFormat + "zzz",
            _ => TimeFormat,
        };
        return move(Time(text)).ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>Turns a pattern of LIKE into one of GLOB, which minds the case.</summary>
    /// <param name="hasSets">As in SQL Server, [a-c] is a set of characters.</param>
    private static string GlobOf(string pattern, string escape, bool hasSets)
    {
        var glob = new StringBuilder();
        for (int at = 0; at < pattern.Length; at++)
        {
            bool isEscaped = escape is [var mark] && pattern[at] == mark;
            if (isEscaped && ++at == pattern.Length) throw new FormatException("the pattern ends with its escape character");
            char letter = pattern[at];
            if (!isEscaped && letter is '%' or '_')
            {
                glob.Append(letter == '%' ? '*' : '?');
            }
            else if (!isEscaped && hasSets && letter == '[' && pattern.IndexOf(']', at) is > 0 and var end)
            {
                glob.Append(pattern, at, end - at + 1);
                at = end;
            }
            else
            {
                glob.Append(letter is '*' or '?' or '[' ? $"[{letter}]" : $"{letter}");
            }
        }

        return glob.ToString();
    }
}
