using System.Globalization;
using SQLitePCL;
using static SQLitePCL.raw;

namespace Cluster.Sqlite.Client;

/// <summary>
/// The collations of models that follow another server's rules (docs/design/server-rules.md). Indexes depend on their results, which
/// therefore must not change, and use neither the culture nor ICU.
/// </summary>
internal static class RuleCollations
{
    /// <summary>The sqlite3 shell has a collation of this name too.</summary>
    public const string Decimal = "DECIMAL";
    public const string Dictionary = "DICTIONARY", Trimmed = "DICTIONARY_RTRIM", Caseless = "DICTIONARY_NOCASE", Instant = "INSTANT";

    /// <summary>In their order. They sort before digits and letters.</summary>
    private const string Signs = "\t\n\v\f\r _-,;:!?.'\"()[]{}@*/\\&#%`^+<=>|~$";

    /// <summary>Each letter with the accented forms that sort as it does, in the order that decides a tie.</summary>
    private static readonly string[] Letters =
    [
        "aáàăâåäãąāæ", "cćĉčċç", "dďđð", "eéèĕêěëėęē", "gğĝġģ", "hĥħ", "iíìĭîïĩįīı", "jĵ", "kķ", "lĺľļł", "nńňñņ", "oóòŏôöőõøōœ",
        "rŕřŗ", "sśŝšşșß", "tťţț", "uúùŭûůüűũųū", "wŵ", "yýŷÿ", "zźžż",
    ];

    private static readonly (int Letter, int Accent)[] Weights = [.. Enumerable.Range(0, 0x220).Select(code => Weigh((char)code))];

    public static void Register(sqlite3 db)
    {
        Add(db, Decimal, (a, b) => CompareAs(a, b, ParseDecimal));
        Add(db, Instant, (a, b) => CompareAs(a, b, ParseInstant));
        Add(db, Dictionary, CompareWithCase);
        Add(db, Trimmed, (a, b) => CompareWithCase(a.TrimEnd(' '), b.TrimEnd(' ')));
        Add(db, Caseless, (a, b) => CompareWithoutCase(a.AsSpan().TrimEnd(' '), b.AsSpan().TrimEnd(' ')));
    }

    public static decimal? ParseDecimal(string text) =>
        decimal.TryParse(text, NumberStyles.Number | NumberStyles.AllowExponent, CultureInfo.InvariantCulture, out decimal number)
            ? number
            : null;

    /// <summary>Text without an offset is UTC.</summary>
    public static DateTimeOffset? ParseInstant(string text) => DateTimeOffset.TryParseExact(
        text, ["yyyy-MM-dd HH:mm:ss.FFFFFFFK", "yyyy-MM-dd"], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
        ? time
        : null;

    /// <summary>A collation cannot fail, so text that does not parse sorts last.</summary>
    public static int CompareAs<T>(string a, string b, Func<string, T?> parse)
        where T : struct, IComparable<T> => (parse(a), parse(b)) switch
        {
            ({ } left, { } right) => left.CompareTo(right),
            (null, null) => string.CompareOrdinal(a, b),
            (null, _) => 1,
            _ => -1,
        };

    private static void Add(sqlite3 db, string name, Comparison<string> compare)
    {
        int code = sqlite3_create_collation(db, name, null, (object _, string a, string b) => compare(a, b));
        if (code != SQLITE_OK) throw new InvalidOperationException($"SQLite refused a collation: {sqlite3_errstr(code).utf8_to_string()}");
    }

    /// <summary>Only equal text is equal. Where case decides, the small letter comes first.</summary>
    private static int CompareWithCase(string a, string b) =>
        CompareWithoutCase(a, b) is not 0 and var order ? order : string.CompareOrdinal(b, a);

    /// <summary>Letters decide, then the length, and then the first accent that differs.</summary>
    private static int CompareWithoutCase(ReadOnlySpan<char> a, ReadOnlySpan<char> b)
    {
        int byAccent = 0;
        for (int i = 0; i < Math.Min(a.Length, b.Length); i++)
        {
            var left = WeightOf(a[i]);
            var right = WeightOf(b[i]);
            if (left.Letter != right.Letter) return left.Letter.CompareTo(right.Letter);
            if (byAccent == 0) byAccent = left.Accent.CompareTo(right.Accent);
        }

        return a.Length != b.Length ? a.Length.CompareTo(b.Length) : byAccent;
    }

    private static (int Letter, int Accent) WeightOf(char letter) => letter < Weights.Length ? Weights[letter] : (Fold(letter), 0);

    private static (int Letter, int Accent) Weigh(char letter)
    {
        if (Signs.IndexOf(letter) is >= 0 and var sign) return (sign - Signs.Length, 0);
        char small = Fold(letter);
        return Array.Find(Letters, forms => forms.Contains(small)) is { } found ? (found[0], found.IndexOf(small)) : (small, 0);
    }

    /// <summary>Only Latin, Greek, Cyrillic and Armenian. Newer versions of Unicode add cases to other scripts.</summary>
    private static char Fold(char letter) => letter switch
    {
        'ς' => 'σ',
        < '\u0590' or (>= '\u1e00' and < '\u2000') => char.ToLowerInvariant(letter),
        _ => letter,
    };
}
