using MongoDB.Bson;

namespace Cluster.Server.Buckets;

/// <summary>
/// What a deleted bucket leaves to the next ones of its name, in that name's document of `.names` (docs/formats/bucket.md).
/// Its numbers only rise, so a deletion that is repeated or never ends does no harm.
/// </summary>
/// <param name="Horizon">The latest time of a request that may have run; 0 if there is none.</param>
/// <param name="LastIds">For each collection, the highest number that was an id.</param>
internal sealed record BucketLegacy(long Horizon, IReadOnlyDictionary<string, long> LastIds)
{
    public static readonly BucketLegacy None = new(0, new Dictionary<string, long>());

    private const string HorizonField = "horizon", LastIdsField = "lastIds", IdFloorField = "idFloor";

    /// <summary>Stands for the highest id of every collection, after the deletion of a bucket that could not be read.</summary>
    public long IdFloor { get; init; }

    public bool IsEmpty => Horizon == 0 && LastIds.Count == 0 && IdFloor == 0;

    public static BucketLegacy Read(BsonDocument? stored) => stored is null ? None : new(
        stored.GetValue(HorizonField, 0).ToInt64(),
        stored.GetValue(LastIdsField, new BsonDocument()).AsBsonDocument.ToDictionary(one => one.Name, one => one.Value.ToInt64()))
    {
        IdFloor = stored.GetValue(IdFloorField, 0).ToInt64(),
    };

    public long LastIdOf(string collection) => Math.Max(IdFloor, LastIds.GetValueOrDefault(collection));

    /// <summary>What a bucket leaves that began with this legacy and cannot be read. Its counters are taken to have run far.</summary>
    public BucketLegacy AfterUnreadable(long horizon) =>
        new(horizon, LastIds.Keys.ToDictionary(collection => collection, collection => FarAbove(LastIdOf(collection))))
        {
            IdFloor = FarAbove(IdFloor),
        };

    public BsonDocument ToUpdate()
    {
        var numbers = new BsonDocument { { HorizonField, Horizon, Horizon > 0 }, { IdFloorField, IdFloor, IdFloor > 0 } };
        foreach (var (collection, id) in LastIds) numbers[$"{LastIdsField}.{collection}"] = id;
        return new("$max", numbers);
    }

    /// <summary>Skips half of the ids that are left to an int, or else to a long.</summary>
    private static long FarAbove(long id) => id + (((id < int.MaxValue ? int.MaxValue : long.MaxValue) - id) / 2);
}
