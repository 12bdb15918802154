using System.Globalization;
using Microsoft.EntityFrameworkCore.Storage.Json;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>They turn dates and durations into types that SQLite's provider compares and sorts.</summary>
internal static class Converters
{
    public static readonly ValueConverter Utc =
        new ValueConverter<DateTime, DateTime>(time => Cut(RequireUtc(time)), time => DateTime.SpecifyKind(time, DateTimeKind.Utc));

    public static readonly ValueConverter OffsetToUtc =
        new ValueConverter<DateTimeOffset, DateTime>(time => Cut(RequireUtc(time)), time => new DateTimeOffset(time.Ticks, TimeSpan.Zero));

    public static readonly ValueConverter OffsetToText =
        new ValueConverter<DateTimeOffset, string>(time => TextOf(time), text => Parse(text));

    /// <summary>PostgreSQL's documents keep the offset. Queries read such a member as UTC.</summary>
    public static readonly JsonValueReaderWriter OffsetInJson = new JsonConvertedValueReaderWriter<DateTimeOffset, string>(
        JsonStringReaderWriter.Instance,
        new ValueConverter<DateTimeOffset, string>(time => TextOf(new(Cut(time.DateTime), time.Offset)), text => Parse(text)));

    public static readonly ValueConverter Ticks = new TimeSpanToTicksConverter();

    public static readonly ValueConverter CutTicks =
        new ValueConverter<TimeSpan, long>(duration => Cut(duration.Ticks), ticks => new TimeSpan(ticks));

    public static readonly ValueConverter CutTime = new ValueConverter<DateTime, DateTime>(time => Cut(time), time => time);

    public static readonly ValueConverter CutTimeOfDay =
        new ValueConverter<TimeOnly, TimeOnly>(time => new TimeOnly(Cut(time.Ticks)), time => time);

    /// <summary>PostgreSQL has whole microseconds.</summary>
    public static long Cut(long ticks) => ticks - (ticks % TimeSpan.TicksPerMicrosecond);

    public static DateTime Cut(DateTime time) => time == DateTime.MaxValue ? time : new(Cut(time.Ticks), time.Kind);

    public static string TextOf(DateTimeOffset time) => time.ToString("yyyy-MM-dd HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture);

    private static DateTimeOffset Parse(string text) =>
        DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);

    /// <summary>The least and the greatest value stand for infinity, whatever their kind.</summary>
    private static DateTime RequireUtc(DateTime time) =>
        time.Kind == DateTimeKind.Utc || time == DateTime.MinValue || time == DateTime.MaxValue
            ? time
            : throw new ArgumentException(
                $"As on PostgreSQL, a DateTime must be UTC, but this one is {time.Kind}. Convert it, or give its column the type "
                + "'timestamp without time zone'.");

    private static DateTime RequireUtc(DateTimeOffset time) => time.Offset == TimeSpan.Zero
        ? time.UtcDateTime
        : throw new ArgumentException(
            "PostgreSQL's rules store a DateTimeOffset as UTC, so its offset must be 0. Call ToUniversalTime first.");
}
