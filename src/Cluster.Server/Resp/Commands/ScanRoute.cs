using Cluster.Actors.Shards;

namespace Cluster.Node.Resp;

/// <summary>
/// The shards that a SCAN visits. A client in <see cref="KeyScope.Node"/> scans the nodes of its slot map one after the other, and no
/// shard may fall between them when leaders change. In doubt a node therefore scans more than it leads.
/// Invariants:
///   I1 it includes shards without a known leader, and those that the client's map may still show as its own;
///   I2 a node scans all shards if it leads nothing, or if the map may be older than its restart: it has forgotten what it led;
///   I3 a scan during which any term changes starts again over all shards. The cursor's scope is a checksum of the terms.
/// </summary>
/// <param name="isClusterWide">It ignores the client's scope.</param>
/// <param name="slot">It visits only the shard of this hash slot.</param>
internal readonly struct ScanRoute(CommandRouter router, bool isClusterWide = false, int? slot = null)
{
    /// <summary>By how much a client's slot map may be older than its connection. A new, empty cluster settles without it.</summary>
    private const long MapAgeMillisMax = 10 * 60_000;

    private ShardDirectory Directory => router.Backend!.Directory;

    private int? OnlyShard => router.OnlyShard ?? (slot is { } only ? HashSlot.ToShard(only, Directory.Shards) : null);

    /// <summary>The cursor for this step, and the one to continue from when its shard is finished.</summary>
    public (ScanCursor At, ScanCursor AfterShard) From(ScanCursor given)
    {
        if (OnlyShard is { } only) return (given with { Shard = only, Scope = 0 }, default);
        var at = given == default ? First() : given;
        if (at.Scope != 0 && at.Scope != TermChecksum()) at = default; // I3
        return (at, StartOf(at.Shard + 1, at.Scope));
    }

    /// <summary>The shards of a whole scan that begins now.</summary>
    public int[] AllShards() => OnlyShard is { } only
        ? IsLeftToOthers ? [] : [only]
        : [.. Enumerable.Range(0, Directory.Shards).Where(First().Scope == 0 ? static _ => true : Includes)];

    /// <summary>The database is whole in a shard that the client scans at another node.</summary>
    public bool IsLeftToOthers => OnlyShard is { } only && First().Scope != 0 && !Includes(only);

    private ScanCursor First()
    {
        if (isClusterWide || !router.Session.HasNodeScope) return default;
        if (router.Services.RestartedAt >= router.Session.MapSeenAt - MapAgeMillisMax) return default;
        for (int shard = 0; shard < Directory.Shards; shard++)
            if (router.Leads(shard)) return StartOf(0, TermChecksum());
        return default; // I2
    }

    private ScanCursor StartOf(int firstShard, int scope)
    {
        for (int shard = firstShard; shard < Directory.Shards; shard++)
            if (scope == 0 || Includes(shard)) return new ScanCursor(0, 0, shard, scope);
        return default;
    }

    private bool Includes(int shard) => // I1
        router.Leads(shard)
        || Directory[shard].Leadership.Leader is null
        || Directory[shard].LedUntil >= router.Session.MapSeenAt - (Directory[shard].HasLedKeys ? MapAgeMillisMax : 0);

    private int TermChecksum()
    {
        long sum = 0;
        for (int shard = 0; shard < Directory.Shards; shard++) sum += Directory[shard].Leadership.Term;
        return 1 + (int)(sum % ScanCursor.ScopeMax);
    }
}
