using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets;

/// <summary>Reads a date alike on every machine. The BSON library would apply the local time zone, and guess at 01/02/2026.</summary>
internal static class IsoDate
{
    public static BsonDateTime Parse(string? text, string what) =>
        text?.Trim() is [_, _, _, _, '-', _, _, '-', _, _, ..]
        && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? new BsonDateTime(time.ToUnixTimeMilliseconds())
            : throw BucketException.Invalid($"{what} needs a string such as 2026-01-31T12:00:00Z");
}
