using System.Linq.Expressions;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>
/// The SQL for dates and durations. SQLite's own functions round to milliseconds, and add a month to 31 January by going into March.
/// Null means that there is no translation, as for a value that the application's own converter stores in another form.
/// </summary>
internal sealed class TimeSql(ISqlExpressionFactory sql, DatabaseServer server)
{
    private const string Midnight = "%Y-%m-%d 00:00:00";

    private static readonly Dictionary<string, string> Parts = new()
    {
        ["Year"] = "%Y", ["Month"] = "%m", ["Day"] = "%d", ["DayOfYear"] = "%j", ["DayOfWeek"] = "%w",
        ["Hour"] = "%H", ["Minute"] = "%M", ["Second"] = "%S",
    };

    /// <summary>The ticks of each unit, and how many of it make the next larger one.</summary>
    private static readonly Dictionary<string, (long Ticks, long Count)> Units = new()
    {
        ["Days"] = (TimeSpan.TicksPerDay, long.MaxValue), ["Hours"] = (TimeSpan.TicksPerHour, 24),
        ["Minutes"] = (TimeSpan.TicksPerMinute, 60), ["Seconds"] = (TimeSpan.TicksPerSecond, 60),
        ["Milliseconds"] = (TimeSpan.TicksPerMillisecond, 1000), ["Ticks"] = (1, long.MaxValue),
    };

    private bool IsPostgreSql => server == DatabaseServer.PostgreSql;

    public static bool IsTime(Type? type) => (type is null ? null : Nullable.GetUnderlyingType(type) ?? type) is { } plain
        && (plain == typeof(DateTime) || plain == typeof(DateTimeOffset) || plain == typeof(DateOnly) || plain == typeof(TimeSpan));

    /// <summary>Null where the provider is right. PostgreSQL's sessions count as being in UTC.</summary>
    public SqlExpression? Clock(MemberInfo member)
    {
        var type = member.DeclaringType!;
        if (type == typeof(DateTime) && !IsPostgreSql) return null;
        if (member.Name == "Today") return sql.Call("strftime", type, mapping: null, sql.Constant(Midnight), sql.Constant("now"));
        if (member.Name is not ("Now" or "UtcNow")) return null;

        // Adding nothing gives the text its usual form.
        string format = IsPostgreSql ? "%Y-%m-%d %H:%M:%f" : "%Y-%m-%d %H:%M:%f+00:00";
        var now = sql.Call("strftime", type, mapping: null, sql.Constant(format), sql.Constant("now"));
        return Moved(now, RuleFunctions.AddTicks, sql.Constant(0));
    }

    public SqlExpression? Member(SqlExpression time, MemberExpression access)
    {
        string name = access.Member.Name;
        if (KindOf(time) == ValueKind.Duration) return PartOfDuration(time, name, access.Type);
        if (!IsDate(time)) return null;

        // Without its fraction and its offset.
        var local = sql.Call("substr", typeof(string), mapping: null, time, sql.Constant(1), sql.Constant(19));
        if (Parts.TryGetValue(name, out string? format))
            return sql.Convert(sql.Call("strftime", typeof(string), mapping: null, sql.Constant(format), local), access.Type);
        bool hasOffset = KindOf(time) == ValueKind.OffsetTime;
        return name switch
        {
            "Date" => sql.Call(
                "strftime", typeof(DateTime), time.Type == typeof(DateTime) ? time.TypeMapping : null, sql.Constant(Midnight), local),
            "DayNumber" => sql.Convert(sql.Divide(TicksOf(time), sql.Constant(TimeSpan.TicksPerDay)), typeof(int)),
            "Millisecond" => PartOfDuration(TicksOf(time), "Milliseconds", typeof(int)),
            "TimeOfDay" when !hasOffset => sql.Convert(sql.Modulo(TicksOf(time), sql.Constant(TimeSpan.TicksPerDay)), typeof(TimeSpan)),
            "UtcDateTime" or "DateTime" when !hasOffset => sql.Convert(time, typeof(DateTime)),
            _ => null,
        };
    }

    /// <param name="method">Such as AddDays.</param>
    public SqlExpression? Add(SqlExpression time, string method, SqlExpression amount)
    {
        string unit = method["Add".Length..];
        if (unit == "") return Arithmetic(ExpressionType.Add, time, amount);
        if (!IsDate(time)) return null;
        if (unit is "Years" or "Months")
            return Moved(time, RuleFunctions.AddMonths, sql.Multiply(amount, sql.Constant(unit == "Years" ? 12 : 1)));
        if (!Units.TryGetValue(unit, out var size)) return null;

        // SQL Server adds only whole units.
        if (amount.Type != typeof(double) || !IsPostgreSql)
            return Moved(time, RuleFunctions.AddTicks, sql.Multiply(sql.Convert(amount, typeof(long)), sql.Constant(size.Ticks)));
        var ticks = sql.Multiply(amount, sql.Constant((double)size.Ticks));
        return Moved(time, RuleFunctions.AddTicks, sql.Call("round", typeof(double), mapping: null, ticks));
    }

    public SqlExpression? Arithmetic(ExpressionType operation, SqlExpression left, SqlExpression right)
    {
        if (operation is not (ExpressionType.Add or ExpressionType.Subtract)) return null;
        bool areAlike = left.Type == right.Type;
        var first = sql.ApplyDefaultTypeMapping(sql.ApplyTypeMapping(left, areAlike ? right.TypeMapping : null));
        var second = sql.ApplyDefaultTypeMapping(sql.ApplyTypeMapping(right, areAlike ? left.TypeMapping : null));
        if (IsDate(first) && IsDate(second)) return sql.Convert(sql.Subtract(TicksOf(first), TicksOf(second)), typeof(TimeSpan));
        if (KindOf(second) != ValueKind.Duration) return null;
        if (KindOf(first) == ValueKind.Duration) return sql.MakeBinary(operation, first, second, typeMapping: null);
        if (!IsDate(first)) return null;

        // A minus sign directly before a negative constant would begin a comment.
        var ticks = operation == ExpressionType.Add ? second : sql.Subtract(sql.Constant(TimeSpan.Zero), second);
        return Moved(first, RuleFunctions.AddTicks, ticks);
    }

    private static ValueKind? KindOf(SqlExpression value) => StoredType.Of(value.TypeMapping)?.Kind;

    private static bool IsDate(SqlExpression value) => StoredType.Of(value.TypeMapping) is { IsTime: true }
        || (value.Type == typeof(DateOnly) && value.TypeMapping?.Converter is null);

    private SqlExpression? PartOfDuration(SqlExpression ticks, string name, Type type)
    {
        if (name.StartsWith("Total", StringComparison.Ordinal) && Units.TryGetValue(name["Total".Length..], out var unit))
            return sql.Divide(sql.Convert(ticks, typeof(double)), sql.Constant((double)unit.Ticks));
        if (!Units.TryGetValue(name, out unit)) return null;
        var whole = sql.Divide(sql.Convert(ticks, typeof(long)), sql.Constant(unit.Ticks));
        return sql.Convert(sql.Modulo(whole, sql.Constant(unit.Count)), type);
    }

    private SqlExpression TicksOf(SqlExpression time) => sql.Call(RuleFunctions.Ticks, typeof(long), mapping: null, time);

    private SqlExpression Moved(SqlExpression time, string function, SqlExpression amount) =>
        sql.Call(function, time.Type, time.TypeMapping, time, amount);
}
