using System.Collections.Concurrent;
using System.Globalization;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

internal enum ValueKind
{
    /// <summary>Equal only if identical. Queries sort it as a dictionary does.</summary>
    Text,
    CaselessText,

    /// <summary>It sorts by its bytes.</summary>
    BinaryText,

    /// <summary>As <see cref="Text"/>, but trailing spaces do not count.</summary>
    TrimmedText,

    /// <summary>As <see cref="BinaryText"/>, but trailing spaces do not count.</summary>
    TrimmedBinaryText,
    Json,
    Blob,
    Decimal,
    UtcTime,
    LocalTime,
    Date,
    OffsetTime,
    Duration,
    Int16,
    Int32,
    Guid,
}

/// <summary>
/// The type of a column under another server's rules, such as DECIMAL_TEXT(10,2). Its name alone decides the collation and the check, so
/// a migration changes them with the type. Stored names must keep their meaning.
/// </summary>
/// <param name="Size">The length, the digits of a decimal, or the decimal places of a time's seconds.</param>
internal sealed record StoredType(ValueKind Kind, int? Size = null, int? Scale = null)
{
    private const string TimePattern = "[0-9][0-9][0-9][0-9]-[01][0-9]-[0-3][0-9] [0-2][0-9]:[0-5][0-9]:[0-5][0-9]";

    /// <summary>For each kind. TEXT, BLOB and INT in a name give the column its affinity.</summary>
    private static readonly string[] Names =
    [
        "DICTIONARY_TEXT", "NOCASE_TEXT", "BINARY_TEXT", "RTRIM_TEXT", "RTRIM_BINARY_TEXT", "JSON_TEXT", "SIZED_BLOB",
        DecimalCheck.TypeName, "UTC_TEXT", "DATETIME_TEXT", "DATE_TEXT", "OFFSET_TEXT", "TICKS_INTEGER", "INT16", "INT32", "GUID_TEXT",
    ];

    private static readonly ConcurrentDictionary<string, StoredType?> Parsed = new();

    public string Name => Names[(int)Kind] + (Size is null ? "" : Scale is null ? $"({Size})" : $"({Size},{Scale})");

    public bool IsText => Kind is ValueKind.Text or ValueKind.CaselessText or ValueKind.BinaryText || IsTrimmed;

    public bool IsTrimmed => Kind is ValueKind.TrimmedText or ValueKind.TrimmedBinaryText;

    public bool IsTime => Kind is ValueKind.UtcTime or ValueKind.LocalTime or ValueKind.Date or ValueKind.OffsetTime;

    /// <summary>Null unless it is stored as text that queries compare.</summary>
    public string? Collation => Kind switch
    {
        ValueKind.CaselessText => RuleCollations.Caseless,
        ValueKind.Decimal => RuleCollations.Decimal,
        ValueKind.OffsetTime => RuleCollations.Instant,
        ValueKind.Guid => "NOCASE",
        _ when IsTrimmed => "RTRIM",
        _ => IsText || IsTime ? "BINARY" : null,
    };

    /// <summary>Whether a write rounds its value.</summary>
    public bool Rounds => Kind == ValueKind.Date || (Size is not null && (IsTime || Kind == ValueKind.Decimal));

    /// <summary>It ends the name of the check, which is all that SQLite's error says.</summary>
    public string Hint => Kind switch
    {
        _ when IsText => ", and the text is too long or has a NUL",
        ValueKind.Decimal when Size is not null => ", and the value is too large, needs decimal_round(), or is no number",
        _ => "",
    };

    public static StoredType? Of(RelationalTypeMapping? mapping) => Named(mapping?.StoreType);

    /// <summary>Null for any other name.</summary>
    public static StoredType? Named(string? name) => name is null ? null : Parsed.GetOrAdd(name, Parse);

    /// <summary>A condition on the column that plain SQLite can evaluate, or null.</summary>
    public string? Check(string column) => Kind switch
    {
        // The function length stops at a NUL character.
        _ when IsText => Size is null ? null : $"length({column}) <= {Size} AND instr({column}, char(0)) = 0",
        ValueKind.Json => $"{column} IS NULL OR json_valid({column})",
        ValueKind.Blob => $"length({column}) <= {Size}",
        ValueKind.Decimal => CheckOfDecimal(column),
        ValueKind.Date => $"{column} GLOB '{TimePattern[..TimePattern.IndexOf(' ')]} 00:00:00'",
        ValueKind.UtcTime or ValueKind.LocalTime => $"{column} GLOB '{TimePattern}' "
            + $"OR ({column} GLOB '{TimePattern}.*[1-9]' AND substr({column}, 21) NOT GLOB '*[^0-9]*')",
        ValueKind.OffsetTime => $"{column} GLOB '{TimePattern}*[-+][01][0-9]:[0-5][0-9]'",
        ValueKind.Guid => $"{column} GLOB '????????-????-????-????-????????????' AND {column} NOT GLOB '*[^-0-9A-Fa-f]*'",
        ValueKind.Int16 => $"{column} BETWEEN -32768 AND 32767 AND {IsWhole(column)}",
        ValueKind.Int32 => $"{column} BETWEEN -2147483648 AND 2147483647 AND {IsWhole(column)}",
        _ => IsWhole(column),
    };

    /// <summary>What a write stores for a provider's value.</summary>
    public object Round(object value) => value switch
    {
        decimal number => RuleFunctions.WithScale(number, Scale ?? 0),
        DateTime time when Kind == ValueKind.Date => time.Date,
        DateTime time => time.AddTicks(ToNearestUnit(time.Ticks)),
        string text when RuleCollations.ParseInstant(text) is { } time => Converters.TextOf(time.AddTicks(ToNearestUnit(time.Ticks))),
        _ => value,
    };

    private static StoredType? Parse(string name)
    {
        string[] parts = name.Split(['(', ',', ')'], StringSplitOptions.RemoveEmptyEntries);
        int kind = Array.IndexOf(Names, parts.FirstOrDefault());
        return kind < 0 ? null : new((ValueKind)kind, NumberAt(1), NumberAt(2));

        int? NumberAt(int index) => index < parts.Length ? int.Parse(parts[index], CultureInfo.InvariantCulture) : null;
    }

    private static string IsWhole(string column) => $"typeof({column}) IN ('integer', 'null')";

    private long ToNearestUnit(long ticks) => RuleFunctions.ToNearestUnit(ticks, Size!.Value);

    private string CheckOfDecimal(string column)
    {
        string form = $"{column} GLOB '*[0-9]' AND {column} NOT GLOB '*[^-0-9.]*' AND {column} NOT GLOB '?*-*' "
            + $"AND {column} NOT GLOB '*.*.*'";
        if (Size is null) return form;
        string point = $"instr({column} || '.', '.')";
        return $"{form} AND length(ltrim(substr({column}, 1, {point} - 1), '-0')) <= {Size - (Scale ?? 0)} "
            + $"AND length(rtrim(substr({column}, {point} + 1), '0')) <= {Scale ?? 0}";
    }
}
