using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cluster.Commands.Keys;

namespace Cluster.Shards.Status;

/// <summary>A kind of command that has used several hash slots or databases. It is a part of a node's report.</summary>
/// <param name="Whole">With the next three, the <see cref="KeyRange"/> that its shard had of those databases.</param>
/// <param name="HasOneSlot">All its keys had the same hash slot.</param>
internal sealed record CombinedCommand(string Name, int Whole, int Spread, int First, int Last, bool HasOneSlot, long SecondsAgo)
{
    public KeyRange Keys() => KeyRange.Of(Whole, Spread, First, Last);

    /// <summary>Whether every such command finds all its keys in one shard.</summary>
    public bool WorksUnder(ShardMap map)
    {
        var keys = Keys();
        var shards = map.Serving.Select(shard => map[shard].Keys).Where(shard => shard.Overlaps(keys)).ToArray();
        int[] databases = [.. Enumerable.Range(0, Databases.Usual).Where(keys.Has)];
        return shards.Length == 1
            || (HasOneSlot && shards.All(shard => databases.All(database => shard.SlotsOf(database) == shard.SlotsOf(databases[0]))));
    }
}

/// <summary>
/// Remembers which commands have combined keys while this node led their shard, so that a resharding can say what it will break.
/// Any thread may note one. That takes no lock, and allocates only the first time.
/// </summary>
internal sealed class CombinedCommands
{
    /// <summary>A week and a day, so that a weekly job is known.</summary>
    public const long KeptSeconds = 8 * 24 * 3600;

    /// <summary>The newest are reported to all nodes every second.</summary>
    private const int ReportedMax = 32;

    private readonly ConcurrentDictionary<(string Name, KeyRange Keys, bool HasOneSlot), Use> _uses = [];
    private long? _firstReportAt;

    /// <param name="shard">The keys of the shard that runs it.</param>
    /// <param name="databases">A bit for each database that it uses.</param>
    public void Note(string name, KeyRange shard, int databases, bool hasOneSlot)
    {
        var keys = KeyRange.Of(shard.Whole & databases, shard.Spread & databases, shard.First, shard.Last);
        var use = _uses.GetOrAdd((name, keys, hasOneSlot), static _ => new Use());
        if (!use.IsNew) use.IsNew = true;
    }

    /// <summary>How far back its reports reach. The thread that makes them calls it.</summary>
    /// <param name="now">Monotonic µs.</param>
    public long WatchedSeconds(long now)
    {
        _firstReportAt ??= now;
        return Math.Min(KeptSeconds, (now - _firstReportAt.Value) / 1_000_000);
    }

    /// <summary>Also dates the new ones, and forgets the old ones. One thread calls it, about once a second.</summary>
    /// <param name="now">Monotonic µs.</param>
    public ImmutableArray<CombinedCommand> Report(long now)
    {
        List<CombinedCommand> commands = [];
        foreach (var (kind, use) in _uses)
        {
            if (use.IsNew) (use.IsNew, use.At) = (false, now);
            var (keys, age) = (kind.Keys, (now - use.At) / 1_000_000);
            if (age > KeptSeconds) _uses.TryRemove(kind, out _);
            else commands.Add(new(kind.Name, keys.Whole, keys.Spread, keys.First, keys.Last, kind.HasOneSlot, age));
        }

        // Each name comes once before any comes twice, so a command of many shards crowds out no other.
        var ranked = commands.OrderBy(command => command.SecondsAgo).GroupBy(command => command.Name).SelectMany(same => same.Index());
        return [.. ranked.OrderBy(entry => entry.Index).Take(ReportedMax).Select(entry => entry.Item)];
    }

    private sealed class Use
    {
        public volatile bool IsNew = true;
        public long At;
    }
}
