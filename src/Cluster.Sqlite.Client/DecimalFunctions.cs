using System.Globalization;
using SQLitePCL;
using static Cluster.Sqlite.Client.EntityFunctions;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>Exact arithmetic for hand-written SQL. The sqlite3 shell has the first five too. Their results must not change.</summary>
internal static class DecimalFunctions
{
    public const string Prefix = "decimal_";

    public static void Register(sqlite3 db)
    {
        Binary(db, "decimal_add", (a, b) => a + b);
        Binary(db, "decimal_sub", (a, b) => a - b);
        Binary(db, "decimal_mul", (a, b) => a * b);
        Binary(db, "decimal_cmp", (a, b) => a.CompareTo(b));
        Aggregate(db, "decimal_sum", decimal.Add);
        Aggregate(db, "decimal_avg", decimal.Add, isMean: true);
        Binary(db, "decimal_div", (a, b) => a / b);
        Binary(db, "decimal_mod", (a, b) => a % b);
        Scalar(db, "decimal_abs", 1, values => Math.Abs(Number(values[0])));
        Scalar(db, "decimal_floor", 1, values => Rounded(values[0], 0, MidpointRounding.ToNegativeInfinity));
        Scalar(db, "decimal_ceil", 1, values => Rounded(values[0], 0, MidpointRounding.ToPositiveInfinity));
        Scalar(db, "decimal_trunc", 1, values => Rounded(values[0], 0, MidpointRounding.ToZero));
        Scalar(db, "decimal_round", 1, values => Rounded(values[0], 0, MidpointRounding.AwayFromZero));
        Scalar(db, "decimal_round", 2, values => Rounded(values[0], sqlite3_value_int(values[1]), MidpointRounding.AwayFromZero));
    }

    public static string Rounded(sqlite3_value number, int scale, MidpointRounding mode) => scale < 0
        ? throw new ArgumentException("the number of decimal places is negative")
        : RuleFunctions.WithScale(Number(number), scale, mode).ToString(CultureInfo.InvariantCulture);
}
