using System.Globalization;
using MongoDB.Bson;

namespace Cluster.Buckets.Bson;

/// <summary>Reads an ISO 8601 date, as UTC unless it has an offset. The BSON library would guess at 01/02/2026 or 12:00.</summary>
internal static class IsoDate
{
    public static BsonDateTime Parse(string? text, string what) =>
        text?.Trim() is [_, _, _, _, '-', _, _, '-', _, _, ..]
        && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? new BsonDateTime(time.ToUnixTimeMilliseconds())
            : throw BucketException.Invalid($"{what} needs a string such as 2026-01-31T12:00:00Z");
}
