using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>
/// The shards that a SCAN visits. A client in <see cref="KeyScope.Node"/> scans the nodes of its slot map one after the other, and no
/// shard may fall between them when leaders change. In doubt a node therefore scans more than it leads.
/// Invariants:
///   I1 it includes shards without a known leader, and those that the client's map may still show as its own;
///   I2 a node scans all shards if it leads nothing, or if the map may be older than its restart: it has forgotten what it led;
///   I3 a scan during which any term changes starts again over all shards. The cursor's scope is a checksum of the terms;
///   I4 a scan whose shard was moved goes on with the next number. Children have higher ones, so it repeats keys but misses none.
/// </summary>
/// <param name="isClusterWide">It ignores the client's scope.</param>
/// <param name="slot">It visits only the shard of this hash slot.</param>
internal readonly struct ScanRoute(CommandRouter router, bool isClusterWide = false, int? slot = null)
{
    /// <summary>By how much a client's slot map may be older than its connection. A new, empty cluster settles without it.</summary>
    private const long MapAgeMillisMax = 10 * 60_000;

    private ShardDirectory Directory => router.Backend!.Directory;

    private int? OnlyShard => router.OnlyShard ?? (slot is { } only ? router.Map.ShardOf(router.Database, only) : null);

    /// <summary>The cursor for this step, and the one to continue from when its shard is finished.</summary>
    public (ScanCursor At, ScanCursor AfterShard) From(ScanCursor given)
    {
        // A cursor in a planned shard comes from a node that knows of the seal already.
        var map = router.Map.Is(given.Shard, ShardLife.Planned) ? router.Map.Finished : router.Map;
        if ((map.OnlyShardOf(router.Database) ?? (slot is { } one ? map.ShardOf(router.Database, one) : null)) is { } only)
            return (given.Shard == only ? given with { Scope = 0 } : new ScanCursor(0, 0, only), default);
        var at = given == default ? First() : given;
        if (at.Scope != 0 && at.Scope != TermChecksum()) at = default; // I3
        if (!Visits(map, at.Shard))
            at = StartOf(map, at.Shard, scope: 0) is var next && next != default ? next : StartOf(map, 0, scope: 0); // I4
        return (at, StartOf(map, at.Shard + 1, at.Scope));
    }

    /// <summary>The shards of a whole scan that begins now.</summary>
    public int[] AllShards() => OnlyShard is { } only
        ? IsLeftToOthers ? [] : [only]
        : [.. router.Map.Serving.Where(HasDatabase).Where(First().Scope == 0 ? static _ => true : Includes)];

    /// <summary>The database is whole in a shard that the client scans at another node.</summary>
    public bool IsLeftToOthers => OnlyShard is { } only && First().Scope != 0 && !Includes(only);

    private ScanCursor First()
    {
        if (isClusterWide || !router.Session.HasNodeScope) return default;
        if (router.Services.RestartedAt >= router.Session.MapSeenAt - MapAgeMillisMax) return default;
        foreach (int shard in router.Map.Serving)
            if (router.Leads(shard) && HasDatabase(shard)) return StartOf(router.Map, 0, TermChecksum());
        return default; // I2
    }

    private bool HasDatabase(int shard) => router.Map[shard].Keys.Has(router.Database);

    private bool Visits(ShardMap map, int shard) => map.Is(shard, ShardLife.Serving) && HasDatabase(shard);

    private ScanCursor StartOf(ShardMap map, int firstShard, int scope)
    {
        for (int shard = firstShard; shard < map.Shards.Length; shard++)
            if (Visits(map, shard) && (scope == 0 || Includes(shard))) return new ScanCursor(0, 0, shard, scope);
        return default;
    }

    private bool Includes(int shard) => // I1
        router.Leads(shard)
        || Directory[shard].Leadership.Leader is null
        || Directory[shard].LedUntil >= router.Session.MapSeenAt - (Directory[shard].HasLedKeys ? MapAgeMillisMax : 0);

    private int TermChecksum()
    {
        long sum = router.Map.Stage;
        foreach (int shard in router.Map.Serving) sum += Directory[shard].Leadership.Term;
        return 1 + (int)(sum % ScanCursor.ScopeMax);
    }
}
