using Cluster.Commands.Placement;
using Cluster.Server.Settings;
using Cluster.Shards.Batches;
using Cluster.Shards.Status;

namespace Cluster.Server.Redis.Commands;

/// <summary>
/// The shards that a SCAN visits. A client in <see cref="KeyScope.Node"/> scans the nodes of its slot map one after the other, and no
/// shard may fall between them when leaders change. In doubt a node therefore scans more than it leads.
/// Invariants:
///   I1 it includes shards without a known leader, and those that the client's map may still show as its own;
///   I2 a node scans all shards if it leads nothing, or if the map may be older than its restart: it has forgotten what it led;
///   I3 a scan during which any term changes starts again over all shards. The cursor's scope is a checksum of the terms;
///   I4 a scan whose shard was moved goes on with the next number. Children have higher ones, so it repeats keys but misses none;
///   I5 any other client may continue at a node that does not know those children yet. So its scope counts the finished moves.
/// </summary>
/// <param name="isClusterWide">It ignores the client's scope.</param>
/// <param name="slot">It visits only the shard of this hash slot.</param>
internal readonly struct ScanRoute(CommandRouter router, bool isClusterWide = false, int? slot = null)
{
    /// <summary>By how much a client's slot map may be older than its connection. A new, empty cluster settles without it.</summary>
    private const long MapAgeMillisMax = 10 * 60_000;

    private ShardDirectory Directory => router.Backend!.Directory;

    private bool IsByNode => (!isClusterWide && router.Session.HasNodeScope) || router.Map.Moves == 0;

    private int? OnlyShard => router.OnlyShard ?? (slot is { } only ? router.Map.ShardOf(router.Database, only) : null);

    /// <summary>The cursor for this step, and the one to continue from when its shard is finished.</summary>
    public (ScanCursor At, ScanCursor AfterShard) From(ScanCursor given)
    {
        var map = router.Map;
        // Such a cursor comes from a node that knows of the seal already.
        if (map.Is(given.Shard, ShardLife.Planned) || (!IsByNode && IsAhead(given.Scope, map) && given.Scope == ScopeOf(map.Finished)))
            map = map.Finished;
        if ((map.OnlyShardOf(router.Database) ?? (slot is { } one ? map.ShardOf(router.Database, one) : null)) is { } only)
            return (given.Shard == only ? given with { Scope = 0 } : new ScanCursor(0, 0, only), default);
        var at = given == default ? First() : given;
        if (IsByNode ? at.Scope != 0 && at.Scope != TermChecksum() : IsAhead(at.Scope, map)) at = default; // I3, I5
        if (!Visits(map, at.Shard))
            at = StartOf(map, at.Shard, scope: 0) is var next && next != default ? next : StartOf(map, 0, scope: 0); // I4
        if (!IsByNode) at = at with { Scope = ScopeOf(map) };
        return (at, StartOf(map, at.Shard + 1, at.Scope));
    }

    /// <summary>The shards of a whole scan that begins now.</summary>
    public int[] AllShards() => OnlyShard is { } only
        ? IsLeftToOthers ? [] : [only]
        : [.. router.Map.Serving.Where(HasDatabase).Where(First().Scope == 0 ? static _ => true : Includes)];

    /// <summary>The database is whole in a shard that the client scans at another node.</summary>
    public bool IsLeftToOthers => OnlyShard is { } only && First().Scope != 0 && !Includes(only);

    /// <summary>Not a move's number: cancelled moves could put the next one so far ahead that it wraps around.</summary>
    private static int ScopeOf(ShardMap map) => map.FinishedMoves > 0 ? 1 + map.FinishedMoves % ScanCursor.ScopeMax : 0;

    /// <summary>The scopes of moves wrap around.</summary>
    private static bool IsAhead(int scope, ShardMap map) => scope != 0 && ScopeOf(map) is var own
        && (own == 0 || (scope - own + ScanCursor.ScopeMax) % ScanCursor.ScopeMax is > 0 and <= ScanCursor.ScopeMax / 2);

    private ScanCursor First()
    {
        if (isClusterWide || !router.Session.HasNodeScope) return default;
        if (router.Services.Options.RestartedAt >= router.Session.MapSeenAt - MapAgeMillisMax) return default;
        foreach (int shard in router.Map.Serving)
            if (router.Leads(shard) && HasDatabase(shard)) return StartOf(router.Map, 0, TermChecksum());
        return default; // I2
    }

    private bool HasDatabase(int shard) => router.Map[shard].Keys.Has(router.Database);

    private bool Visits(ShardMap map, int shard) => map.Is(shard, ShardLife.Serving) && HasDatabase(shard);

    private ScanCursor StartOf(ShardMap map, int firstShard, int scope)
    {
        for (int shard = firstShard; shard < map.Shards.Length; shard++)
            if (Visits(map, shard) && (scope == 0 || !IsByNode || Includes(shard))) return new ScanCursor(0, 0, shard, scope);
        return default;
    }

    private bool Includes(int shard) => // I1
        router.Leads(shard)
        || Directory[shard].Leadership.Leader is null
        || HasLed(shard);

    /// <summary>The client's map may still show a parent in the shard's place.</summary>
    private bool HasLed(int shard)
    {
        for (int earlier = router.Map[shard].BornIn == 0 ? shard : 0; earlier <= shard; earlier++)
        {
            var (ledUntil, hadKeys) = Directory.LedOf(earlier);
            if (ledUntil >= router.Session.MapSeenAt - (hadKeys ? MapAgeMillisMax : 0)
                && (earlier == shard || IsAncestor(router.Map[earlier], router.Map[shard])))
                return true;
        }

        return false;

        static bool IsAncestor(MappedShard old, MappedShard heir) => old.LeftIn > old.BornIn && old.Keys.Overlaps(heir.Keys);
    }

    private int TermChecksum()
    {
        long sum = router.Map.Stage;
        foreach (int shard in router.Map.Serving) sum += Directory[shard].Leadership.Term;
        return 1 + (int)(sum % ScanCursor.ScopeMax);
    }
}
