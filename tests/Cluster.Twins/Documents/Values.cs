using System.Globalization;

namespace Cluster.Twins.Documents;

/// <summary>Random values. There are few of each type, so that filters match and sorts have ties.</summary>
internal static class Values
{
    /// <summary>Their order, case and equality depend on the culture. Code points order the last two unlike UTF-16 units.</summary>
    private static readonly string[] Texts =
    [
        "", "ada", "Ada", "adam", "Baker", "de Vries", "Évora", "Istanbul", "ılık", "iris", "Zhang", "Åsa", "co-op", "coop", "straße",
        "\uFF21da", "\U0001F600",
    ];

    public static object? Of(Member member, Random random)
    {
        var type = member.Plain;
        int small = random.Next(5);
        if (member.Slot == ClassHistory.Code) return $"{random.Pick(Texts)}{random.Next(100_000)}";
        if ((type != member.Type || type == typeof(string)) && random.Next(8) == 0) return null;
        if (type.IsEnum) return random.Pick([.. Enum.GetValues(type).Cast<object>()]);
        return Type.GetTypeCode(type) switch
        {
            TypeCode.String => random.Pick(Texts),
            TypeCode.Boolean => small < 2,
            TypeCode.Int32 => small,
            TypeCode.Int64 => random.Next(40) == 0 ? 5_000_000_000 : small,
            TypeCode.Double => random.Next(20) == 0 ? small + 0.25 : small,
            TypeCode.Decimal => random.Next(20) == 0 ? small + 0.5m : small,
            TypeCode.DateTime => new DateTime(2026, 10, 23 + small, 2, 30, 0, DateTimeKind.Utc),
            _ when type == typeof(TimeSpan) => TimeSpan.FromMinutes(45 * small),
            _ => new Guid(small * 0x3f00_00f1, (short)(300 - small), 7, 1, 2, 3, 4, 5, 6, 7, 8),
        };
    }

    public static string Show(object? value) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        DateTime time => time.ToString("O", CultureInfo.InvariantCulture),
        decimal number => number.ToString("G29", CultureInfo.InvariantCulture),
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)!,
    };
}
