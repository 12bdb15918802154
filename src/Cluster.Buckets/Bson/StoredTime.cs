using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>
/// A date in a collection: an object with the text that C# compares, and the zone beside it. A BSON date has neither all ticks nor a
/// zone, and in a single text the zone would make equal dates differ.
/// </summary>
internal static class StoredTime
{
    /// <summary>The digits of a DateTime.</summary>
    public const string Clock = "time";

    /// <summary>The instant of a DateTimeOffset.</summary>
    public const string Instant = "utc";

    /// <summary>Z or an offset. A DateTime of an unspecified kind has none.</summary>
    public const string Zone = "zone";

    public const int Length = 27;

    /// <summary>Its length is fixed, so the texts have the order of the dates.</summary>
    private const string Format = "yyyy-MM-dd'T'HH:mm:ss.fffffff";

    /// <summary>The compared field of that type; null if it is no date.</summary>
    public static string? FieldOf(Type type) => type == typeof(DateTime) ? Clock : type == typeof(DateTimeOffset) ? Instant : null;

    public static string TextOf(DateTime time) => time.ToString(Format, CultureInfo.InvariantCulture);

    /// <summary>The round-trip format is the same for a text without a zone, and much faster.</summary>
    public static bool TryParse(string? text, out DateTime time) =>
        DateTime.TryParseExact(text, text?.Length == Length ? "O" : Format, CultureInfo.InvariantCulture, DateTimeStyles.None, out time);

    public static DateTime Compared(BsonDocument stored) =>
        TryParse(((stored.GetValue(Clock, null) ?? stored.GetValue(Instant, null)) as BsonString)?.Value, out var time)
            ? time
            : throw new FormatException();
}
