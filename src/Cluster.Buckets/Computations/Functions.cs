using System.Globalization;
using System.Numerics;

namespace Cluster.Buckets.Computations;

/// <summary>The operators, methods and properties of a <see cref="Computation"/>, under their .NET names.</summary>
internal static class Functions
{
    private static readonly object Unknown = new();

    /// <summary>False if there is no such function for operands of those types.</summary>
    /// <param name="isStrict">Fail where C# throws. Otherwise the result is null, for which no comparison holds.</param>
    public static bool TryApply(string name, object?[] operands, bool isStrict, out object? result)
    {
        try
        {
            result = Apply(name, operands);
        }
        catch (Exception e) when (e is ArithmeticException or ArgumentException or FormatException or InvalidOperationException)
        {
            result = isStrict ? throw BucketException.Invalid($"{name} fails for a document: {e.Message}") : null;
        }

        return result != Unknown;
    }

    private static object? Apply(string name, object?[] operands) => (name, operands) switch
    {
        ("list", _) => operands,
        ("Equal", [double.NaN or float.NaN, _]) => false,
        ("Equal" or "Equals", [var a, var b]) => Equals(a, b),
        ("NotEqual", [_, _]) => Apply("Equal", operands) is false,
        ("Not", [null or bool]) => operands[0] is not true,
        ("convert", [string type, var number]) => Scalars.Convert(type, number),
        ("ToInt32" or "ToInt64", [null or string or ValueType and IConvertible and not DateTime])
            or ("ToDouble" or "ToDecimal", [null or ValueType and IConvertible and not (DateTime or char)]) =>
            Convert.ChangeType(operands[0] ?? 0, Enum.Parse<TypeCode>(name[2..]), CultureInfo.InvariantCulture),
        ("Pow", [double a, double b]) => Math.Pow(a, b),
        ("Sqrt", [double a]) => Math.Sqrt(a),
        ("IsNullOrEmpty", [null or string]) => string.IsNullOrEmpty((string?)operands[0]),
        ("IsNullOrWhiteSpace", [null or string]) => string.IsNullOrWhiteSpace((string?)operands[0]),
        ("CompareOrdinal", [null or string, null or string]) => string.CompareOrdinal((string?)operands[0], (string?)operands[1]),
        ("Compare" or "CompareTo", [null or string, null or string, TextRules rules]) => rules.Compare(operands[0], operands[1]),
        ("Equals", [null or string, null or string, TextRules rules]) => rules.Compare(operands[0], operands[1]) == 0,
        ("Replace", [string text, string or char, null or string or char]) => Replace(text, $"{operands[1]}", $"{operands[2]}"),
        ("Concat", _) when operands.All(part => part is null or string or char or int or long) =>
            string.Concat(operands.Select(part => Convert.ToString(part, CultureInfo.InvariantCulture))),
        (_, [object?[] items, .. var rest]) => OfList(name, items, rest),
        ("LessThan" or "LessThanOrEqual" or "GreaterThan" or "GreaterThanOrEqual", [var a, var b]) => Compare(name, a, b),
        _ when operands.Contains(null) => null,
        (_, [string text, .. var rest]) => OfText(name, text, rest),
        (_, [DateTime time, .. var rest]) => OfDate(name, time, rest),
        (_, [TimeSpan span, .. var rest]) => OfSpan(name, span, rest),
        (_, [int number, .. var rest]) => OfInteger(name, number, rest),
        (_, [uint number, .. var rest]) => OfInteger(name, number, rest),
        (_, [long number, .. var rest]) => OfInteger(name, number, rest),
        (_, [ulong number, .. var rest]) => OfInteger(name, number, rest),
        (_, [float number, .. var rest]) => OfFraction(name, number, rest),
        (_, [double number, .. var rest]) => OfFraction(name, number, rest),
        (_, [decimal number, .. var rest]) => OfFraction(name, number, rest),
        ("ToString", [Guid or MongoDB.Bson.ObjectId or char]) => $"{operands[0]}",
        _ => Unknown,
    };

    private static object Compare(string name, object? a, object? b) =>
        a is null or double.NaN or float.NaN || b is null or double.NaN or float.NaN ? false
        : a is string || a.GetType() != b.GetType() || a is not IComparable first ? Unknown
        : (name, first.CompareTo(b))
            is ("LessThan", < 0) or ("LessThanOrEqual", <= 0) or ("GreaterThan", > 0) or ("GreaterThanOrEqual", >= 0);

    private static object? OfList(string name, object?[] items, object?[] rest) => (name, rest) switch
    {
        ("Count", []) => items.Length,
        ("Any", []) => items.Length > 0,
        ("All", []) => items.All(item => item is true),
        ("Contains", [var value]) => items.Contains(value),
        ("First", []) => items.First(),
        ("Last", []) => items.Last(),
        ("FirstOrDefault", []) => items.FirstOrDefault(),
        ("LastOrDefault", []) => items.LastOrDefault(),
        ("Min" or "Max", []) when !items.Any(item => item is string) => name == "Min" ? items.Min() : items.Max(),
        ("Sum", [int or long or double or decimal]) => items.OfType<object>().Aggregate(rest[0], (a, b) => Apply("AddChecked", [a, b])),
        ("Average", [double or decimal]) => items.OfType<object>().Count() is > 0 and var count
            ? Apply("Divide", [OfList("Sum", items, rest), Scalars.Convert(rest[0]!.GetType().Name, count)])
            : null,
        _ => Unknown,
    };

    private static object? OfText(string name, string text, object?[] rest) => (name, rest) switch
    {
        ("Length", []) => text.Length,
        ("ToLower" or "ToLowerInvariant", []) => LetterCases.Lower.Of(text),
        ("ToUpper" or "ToUpperInvariant", []) => LetterCases.Upper.Of(text),
        ("ToString", []) => text,
        ("Trim", [] or [char]) => text.Trim([.. rest.Cast<char>()]),
        ("TrimStart", [] or [char]) => text.TrimStart([.. rest.Cast<char>()]),
        ("TrimEnd", [] or [char]) => text.TrimEnd([.. rest.Cast<char>()]),
        ("get_Chars", [int position]) => text.Substring(position, 1)[0],
        ("Substring", [int start]) => text[start..],
        ("Substring", [int start, int length]) => text.Substring(start, length),
        ("ToLower", [TextRules rules]) => text.ToLower(rules.Culture),
        ("ToUpper", [TextRules rules]) => text.ToUpper(rules.Culture),
        (_, [string or char] or [string or char, TextRules]) =>
            (rest[^1] as TextRules ?? TextRules.Ordinal).Search(name, text, $"{rest[0]}") ?? Unknown,
        _ => Unknown,
    };

    private static string Replace(string text, string part, string by)
    {
        RawBson.CheckSize((long)text.AsSpan().Count(part) * by.Length);
        return text.Replace(part, by, StringComparison.Ordinal);
    }

    private static object OfDate(string name, DateTime time, object?[] rest) => (name, rest) switch
    {
        ("ticks", []) => time.Ticks,
        ("Year", []) => time.Year,
        ("Month", []) => time.Month,
        ("Day", []) => time.Day,
        ("Hour", []) => time.Hour,
        ("Minute", []) => time.Minute,
        ("Second", []) => time.Second,
        ("DayOfWeek", []) => (int)time.DayOfWeek,
        ("DayOfYear", []) => time.DayOfYear,
        ("Date", []) => time.Date,
        ("TimeOfDay", []) => time.TimeOfDay,
        ("UtcDateTime" or "ToUniversalTime", []) => time,
        ("AddYears", [int years]) => time.AddYears(years),
        ("AddMonths", [int months]) => time.AddMonths(months),
        ("AddDays", [int days]) => time.AddDays(days),
        ("AddDays", [double days]) => time.AddDays(days),
        ("AddHours", [double hours]) => time.AddHours(hours),
        ("AddMinutes", [double minutes]) => time.AddMinutes(minutes),
        ("AddSeconds", [double seconds]) => time.AddSeconds(seconds),
        ("Add", [TimeSpan span]) => time + span,
        ("Subtract", [TimeSpan span]) => time - span,
        ("Subtract", [DateTime other]) => time - other,
        _ => Unknown,
    };

    private static object OfSpan(string name, TimeSpan span, object?[] rest) => (name, rest) switch
    {
        ("Days", []) => span.Days,
        ("TotalDays", []) => span.TotalDays,
        ("TotalHours", []) => span.TotalHours,
        ("TotalMinutes", []) => span.TotalMinutes,
        ("TotalSeconds", []) => span.TotalSeconds,
        ("Add", [TimeSpan other]) => span + other,
        ("Subtract", [TimeSpan other]) => span - other,
        _ => Unknown,
    };

    private static object OfInteger<T>(string name, T a, object?[] rest)
        where T : IBinaryInteger<T> => (name, rest) switch
        {
            ("And", [T b]) => a & b,
            ("Or", [T b]) => a | b,
            ("ExclusiveOr", [T b]) => a ^ b,
            ("HasFlag", [T b]) => (a & b) == b,
            ("ToString", []) => a.ToString(null, CultureInfo.InvariantCulture),
            _ => OfNumber(name, a, rest),
        };

    private static object OfFraction<T>(string name, T a, object?[] rest)
        where T : IFloatingPoint<T> => (name, rest) switch
        {
            ("Floor", []) => T.Floor(a),
            ("Ceiling", []) => T.Ceiling(a),
            ("Truncate", []) => T.Truncate(a),
            ("Round", []) => T.Round(a),
            ("Round", [int digits]) => T.Round(a, digits),
            _ => OfNumber(name, a, rest),
        };

    private static object OfNumber<T>(string name, T a, object?[] rest)
        where T : INumber<T> => (name, rest) switch
        {
            ("Add", [T b]) => a + b,
            ("AddChecked", [T b]) => checked(a + b),
            ("Subtract", [T b]) => a - b,
            ("SubtractChecked", [T b]) => checked(a - b),
            ("Multiply", [T b]) => a * b,
            ("MultiplyChecked", [T b]) => checked(a * b),
            ("Divide", [T b]) => a / b,
            ("Modulo", [T b]) => a % b,
            ("Min", [T b]) => T.Min(a, b),
            ("Max", [T b]) => T.Max(a, b),
            ("Negate", []) => -a,
            ("Abs", []) => T.Abs(a),
            _ => Unknown,
        };
}
