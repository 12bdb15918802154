using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using MongoDB.Bson;

namespace Cluster.Buckets.Legacy;

/// <param name="Own">The object's id member.</param>
/// <param name="Stored">Its document's _id.</param>
/// <param name="IsGiven">An insert has generated it.</param>
internal sealed record Origin(BsonValue Own, BsonValue Stored, bool IsGiven = false);

/// <summary>The ids of one open bucket: the numbers that it has generated, and the objects whose id is not their _id.</summary>
internal sealed class ObjectIds
{
    private readonly ConcurrentDictionary<long, long> _lastNumbers = [];

    public ConditionalWeakTable<object, Origin> Origins { get; } = [];

    /// <summary>The highest number in a field, up to a limit; 0 if it has none.</summary>
    public static async Task<long> HighestAsync(long max, FindFirst find, string field = RawBson.IdName)
    {
        var numbers = new BucketQuery(new BsonDocument(field, new BsonDocument { ["$gt"] = 0, ["$lte"] = max }));
        var found = await find(numbers with { Sort = $"-{field}", Pick = [field] }).ConfigureAwait(false);
        return found?[field] is { IsNumeric: true } number ? number.ToInt64() : 0;
    }

    /// <summary>A number above that one, and above all that this bucket has generated since it was opened.</summary>
    public BsonValue Next(long max, long highest)
    {
        long number = _lastNumbers.AddOrUpdate(max, _ => After(0), (_, last) => After(last));
        return number <= int.MaxValue ? new BsonInt32((int)number) : new BsonInt64(number);

        long After(long last) => Math.Max(last, highest) < max
            ? Math.Max(last, highest) + 1
            : throw BucketException.Invalid($"no id is left above {max}; give the object one");
    }
}
