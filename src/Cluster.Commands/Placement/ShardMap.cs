using System.Collections.Immutable;
using Cluster.Commands.Keys;

namespace Cluster.Commands.Placement;

/// <summary>The values are on disk and on the wire: append only.</summary>
internal enum ShardLife : byte
{
    Serving = 0,

    /// <summary>A child of the move that is under way.</summary>
    Planned = 1,

    /// <summary>A parent of a finished move. It still runs, for late retries and for the readers of its log.</summary>
    Retired = 2,

    /// <summary>It has no replicas any more.</summary>
    Gone = 3,
}

/// <param name="BornIn">The move of which it is a child; 0 for a shard of the first topology.</param>
/// <param name="LeftIn">The move of which it is a parent, or 0. For a child of a cancelled move it is that move.</param>
internal readonly record struct MappedShard(KeyRange Keys, ShardLife Life = ShardLife.Serving, int BornIn = 0, int LeftIn = 0);

/// <summary>
/// Every shard that a cluster has ever had, by number, and which of them serves a key (docs/design/moves.md). Immutable.
/// Invariants:
/// I1 Each key belongs to exactly one serving shard. The children of a move together have the keys of its parents.
/// I2 All spread databases have the same ranges of hash slots.
/// I3 A number is never used again, and a child's is higher than that of any earlier shard.
/// </summary>
internal sealed class ShardMap
{
    /// <summary>What a scan's cursor and a page's owner have room for.</summary>
    public const int NumbersMax = 4095;

    private readonly int[] _wholeIn = new int[Databases.CountMax];
    private readonly short[] _bySlot = [];

    public ShardMap(ImmutableArray<MappedShard> shards)
    {
        Shards = shards;
        Serving = Where(static shard => shard.Life == ShardLife.Serving);
        Running = Where(static shard => shard.Life != ShardLife.Gone);
        Children = Where(static shard => shard.Life == ShardLife.Planned);
        Parents = Where(static shard => shard is { Life: ShardLife.Serving, LeftIn: > 0 });
        Moves = shards.Select(static shard => shard.BornIn).DefaultIfEmpty().Max();
        FinishedMoves = shards.Where(static shard => shard.Life != ShardLife.Serving && shard.LeftIn > shard.BornIn)
            .DistinctBy(static shard => shard.LeftIn).Count();
        Array.Fill(_wholeIn, -1);
        foreach (int shard in Serving)
        {
            var keys = shards[shard].Keys;
            for (int database = 0; database < Databases.CountMax; database++)
                if (keys.HasWhole(database)) _wholeIn[database] = shard;
            if (keys.Spread == 0) continue;
            if (_bySlot.Length == 0) _bySlot = new short[HashSlot.Count];
            _bySlot.AsSpan(keys.First..(keys.Last + 1)).Fill((short)shard);
        }
    }

    public ImmutableArray<MappedShard> Shards { get; }

    /// <summary>This and the other lists are in ascending order.</summary>
    public ImmutableArray<int> Serving { get; }

    /// <summary>Those that have replicas: serving, planned and retired ones.</summary>
    public ImmutableArray<int> Running { get; }

    /// <summary>Of the move that is under way.</summary>
    public ImmutableArray<int> Parents { get; }

    /// <inheritdoc cref="Parents"/>
    public ImmutableArray<int> Children { get; }

    /// <summary>The number of the newest move, whatever became of it. 0 before the first.</summary>
    public int Moves { get; }

    /// <summary>How many moves have retired their parents.</summary>
    public int FinishedMoves { get; }

    /// <summary>The serving shard with hash slot 0 of database 0. After a move, others may have lower numbers.</summary>
    public int First => ShardOf(0, slot: 0);

    public bool IsMoving => !Children.IsEmpty;

    /// <summary>Orders the maps of a cluster by which shards serve: a later one has a higher value.</summary>
    public int Stage => 2 * Moves - (IsMoving ? 1 : 0);

    /// <summary>The map after the move that is under way.</summary>
    public ShardMap Finished => field ??= !IsMoving ? this : With(static shard => shard switch
    {
        { Life: ShardLife.Planned } => shard with { Life = ShardLife.Serving },
        { Life: ShardLife.Serving, LeftIn: > 0 } => shard with { Life = ShardLife.Retired },
        _ => shard,
    });

    public MappedShard this[int shard] => Shards[shard];

    /// <summary>That of a new cluster. Database 0 is spread in equal ranges, and the others are whole in shard 0.</summary>
    public static ShardMap Initial(int shards) =>
        new([.. Enumerable.Range(0, shards).Select(shard => new MappedShard(KeyRange.Initial(shard, shards)))]);

    /// <summary>Null if the database is spread over several shards.</summary>
    public int? OnlyShardOf(int database) => _wholeIn[database] is >= 0 and var shard ? shard : null;

    public int ShardOf(int database, ReadOnlySpan<byte> name) =>
        _wholeIn[database] is >= 0 and var shard ? shard : _bySlot[HashSlot.Of(name)];

    public int ShardOf(int database, int slot) => _wholeIn[database] is >= 0 and var shard ? shard : _bySlot[slot];

    /// <summary>The shard that had the key first, of those that have passed it on to each other and still run.</summary>
    public int OldestShardOf(int database, int slot)
    {
        int oldest = ShardOf(database, slot);
        while (Running.Length > Serving.Length + Children.Length
            && ParentsOf(oldest).FirstOrDefault(parent => Shards[parent].Keys.Owns(database, slot), -1) is var earlier && Runs(earlier))
            oldest = earlier;
        return oldest;
    }

    /// <summary>False also for a number that it does not have.</summary>
    public bool Is(int shard, ShardLife life) => (uint)shard < (uint)Shards.Length && Shards[shard].Life == life;

    public bool Runs(int shard) => (uint)shard < (uint)Shards.Length && Shards[shard].Life != ShardLife.Gone;

    /// <summary>The shards whose keys it has taken over, or is to. None for a shard of the first topology.</summary>
    public ImmutableArray<int> ParentsOf(int shard) => Shards[shard] is { BornIn: > 0 } child
        ? Where(other => other.LeftIn == child.BornIn && other.BornIn < child.BornIn && other.Keys.Overlaps(child.Keys))
        : [];

    /// <summary>The shards that have taken over its keys, or are to.</summary>
    public ImmutableArray<int> ChildrenOf(int shard) => Shards[shard] is var parent && parent.LeftIn > parent.BornIn
        ? Where(other => other.BornIn == parent.LeftIn && other.Keys.Overlaps(parent.Keys))
        : [];

    /// <summary>Begins a move to those ranges, which together have every key once. A shard whose range is among them stays.</summary>
    public ShardMap WithMoveTo(IReadOnlyCollection<KeyRange> ranges)
    {
        var kept = Serving.Select(shard => Shards[shard].Keys).Intersect(ranges).ToHashSet();
        return new ShardMap(
        [
            .. Shards.Select(shard =>
                shard.Life == ShardLife.Serving && !kept.Contains(shard.Keys) ? shard with { LeftIn = Moves + 1 } : shard),
            .. ranges.Where(keys => !kept.Contains(keys)).Select(keys => new MappedShard(keys, ShardLife.Planned, Moves + 1)),
        ]);
    }

    public ShardMap WithMoveCancelled() => With(static shard => shard.Life switch
    {
        ShardLife.Planned => shard with { Life = ShardLife.Gone, LeftIn = shard.BornIn },
        ShardLife.Serving => shard with { LeftIn = 0 },
        _ => shard,
    });

    /// <summary>The map while that move was under way.</summary>
    public ShardMap During(int move) => new(
    [
        .. Shards.TakeWhile(shard => shard.BornIn <= move).Select(shard => shard.LeftIn > 0 && shard.LeftIn < move ? shard
            : new(shard.Keys, shard.BornIn == move ? ShardLife.Planned : ShardLife.Serving, shard.BornIn, shard.LeftIn == move ? move : 0)),
    ]);

    public ShardMap Without(int retired) => new(Shards.SetItem(retired, Shards[retired] with { Life = ShardLife.Gone }));

    private ShardMap With(Func<MappedShard, MappedShard> change) => new([.. Shards.Select(change)]);

    private ImmutableArray<int> Where(Func<MappedShard, bool> test) =>
        [.. Enumerable.Range(0, Shards.Length).Where(shard => test(Shards[shard]))];
}
