using System.Globalization;

namespace Cluster.Archive.Restore;

/// <summary>The user's restore target, before <see cref="RestorePlanSession"/> has looked up a record's time.</summary>
internal sealed record RestoreRequest
{
    private RestoreRequest()
    {
    }

    /// <summary>Restores all shards to this time, in µs since 1970.</summary>
    public long? Time { get; private init; }

    public int Shard { get; private init; }

    /// <summary>The target record, or null.</summary>
    public Lsn? Record { get; private init; }

    /// <summary>Other shards stay empty, instead of being restored to the record's moment.</summary>
    public bool OnlyShard { get; private init; }

    public IfUncertain IfUncertain { get; init; }

    public bool IsLatest => Record is null && Time is null;

    /// <summary>Everything that is archived.</summary>
    public static RestoreRequest Latest { get; } = new();

    public static RestoreRequest AtTime(long microseconds) => new() { Time = microseconds };

    public static RestoreRequest AtRecord(int shard, Lsn record, bool onlyShard) =>
        new() { Shard = shard, Record = record, OnlyShard = onlyShard };

    public override string ToString() =>
        IfUncertain == IfUncertain.Refuse ? Target : $"{Target} (if uncertain: {IfUncertain.ToString().ToLowerInvariant()})";

    private string Target => (Record, Time) switch
    {
        ({ } record, _) =>
            string.Create(CultureInfo.InvariantCulture, $"record {record} of {ArchiveNames.Shard(Shard)}{(OnlyShard ? " alone" : "")}"),
        (_, { } time) => RestorePlanner.Moment(time),
        _ => "latest",
    };
}
