namespace Cluster.Archive.Moves;

/// <summary>The values are those of the topology, and part of the format.</summary>
internal enum ArchivedLife
{
    Serving = 0,
    Planned = 1,
    Retired = 2,
    Gone = 3,
}

/// <param name="Whole">A bit for each database of which it has all keys.</param>
/// <param name="Spread">A bit for each database of which it has the hash slots from First to Last.</param>
/// <param name="BornIn">The move of which it is a child; 0 for a shard of the first topology.</param>
/// <param name="LeftIn">The move of which it is a parent, or 0. For a child of a cancelled move it is that move.</param>
internal readonly record struct ArchivedShard(int Whole, int Spread, int First, int Last, ArchivedLife Life, int BornIn, int LeftIn)
{
    public bool IsCancelled => BornIn > 0 && LeftIn == BornIn;
}

/// <summary>Every shard that a cluster has had, by number, and the moves that replaced some by others. Immutable.</summary>
internal sealed class MoveHistory(IReadOnlyList<ArchivedShard> shards)
{
    private const int LastHashSlot = 16383;

    public IReadOnlyList<ArchivedShard> Shards => shards;

    /// <summary>The number of the newest move, whatever became of it.</summary>
    public int Newest => shards.Max(static shard => shard.BornIn);

    /// <summary>The newest move whose children serve, or 0.</summary>
    public int Finished => shards.Where(static shard => shard.Life == ArchivedLife.Serving).Max(static shard => shard.BornIn);

    /// <summary>Those that were not cancelled, oldest first.</summary>
    public IEnumerable<int> Moves =>
        shards.Where(static shard => shard is { BornIn: > 0, IsCancelled: false }).Select(static shard => shard.BornIn).Distinct();

    /// <summary>Of database 0, in the serving shards.</summary>
    public IEnumerable<ArchivedHashSlots> HashSlots =>
        from number in After(Finished)
        let shard = shards[number]
        where ((shard.Whole | shard.Spread) & 1) != 0
        select (shard.Whole & 1) != 0 ? new ArchivedHashSlots(0, LastHashSlot, number) : new(shard.First, shard.Last, number);

    /// <summary>Rises with every change of a cluster's map, because a shard's life only advances.</summary>
    public int Progress => shards.Sum(static shard => shard.Life switch
    {
        ArchivedLife.Planned => 1,
        ArchivedLife.Serving => 2,
        ArchivedLife.Retired => 3,
        _ => 4,
    });

    public ArchivedShard this[int shard] => shards[shard];

    /// <exception cref="FormatException">It is no list of shards.</exception>
    public static MoveHistory FromRows(int[][] rows)
    {
        List<ArchivedShard> shards = [.. rows.Select(ToShard)];
        return shards.Exists(static shard => shard.Life == ArchivedLife.Serving)
            ? new(shards)
            : throw new FormatException("no shard serves");
    }

    public bool Has(int shard) => shard >= 0 && shard < shards.Count;

    /// <summary>The latest state needs nothing of it.</summary>
    public bool IsReplaced(int shard) => Has(shard) && shards[shard].Life is ArchivedLife.Retired or ArchivedLife.Gone;

    public List<int> ChildrenOf(int move) => Where(shard => shard.BornIn == move);

    public List<int> ParentsOf(int move) => Where(shard => shard.LeftIn == move && shard.BornIn < move);

    /// <summary>The shards that have the keys between that move and the next. Move 0 gives those of the first topology.</summary>
    public List<int> After(int move) => Where(shard => ServesAfter(shard, move));

    /// <summary>As if that move had finished long ago and all later ones had been cancelled. No number becomes free.</summary>
    public MoveHistory SettledAfter(int move) => new([.. shards.Select(shard => ServesAfter(shard, move)
        ? shard with { Life = ArchivedLife.Serving, LeftIn = 0 }
        : shard with { Life = ArchivedLife.Gone, LeftIn = shard.BornIn > move ? shard.BornIn : shard.LeftIn })]);

    /// <summary>The stored form.</summary>
    public int[][] ToRows() => [.. shards.Select(RowOf)];

    private static int[] RowOf(ArchivedShard shard) =>
        [shard.Whole, shard.Spread, shard.First, shard.Last, (int)shard.Life, shard.BornIn, shard.LeftIn];

    private static ArchivedShard ToShard(int[] row) =>
        row is [var whole, var spread, var first, <= LastHashSlot and var last, <= (int)ArchivedLife.Gone and var life, var born, var left]
        && Array.TrueForAll(row, static value => value is >= 0 and <= ushort.MaxValue)
            ? new(whole, spread, first, last, (ArchivedLife)life, born, left)
            : throw new FormatException("a shard of the map must have seven values in their ranges");

    private static bool ServesAfter(ArchivedShard shard, int move) =>
        !shard.IsCancelled && shard.BornIn <= move && (shard.LeftIn == 0 || shard.LeftIn > move);

    private List<int> Where(Func<ArchivedShard, bool> test) => [.. Enumerable.Range(0, shards.Count).Where(shard => test(shards[shard]))];
}
