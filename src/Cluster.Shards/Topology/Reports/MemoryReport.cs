using System.Collections.Immutable;
using Cluster.Commands.Keys;
using Cluster.Platform.Memory;
using Cluster.Shards.Status;

namespace Cluster.Shards.Topology.Reports;

/// <summary>A node's <see cref="MemoryPlan"/>, and what new keys may still take there.</summary>
/// <param name="Sizes">
/// For each shard with keys that the node leads: its number, and the fields of its <see cref="ShardSize"/>. Under an evicting policy also
/// its number plus 2³², the fields of its <see cref="Coldness"/>, and two zeros. Also its number plus 2³³, the bytes of its system
/// keys, and three zeros. Older releases find no shard of those numbers.
/// </param>
/// <param name="DiskRoom">The free bytes of its disk above the level at which writes resume. The maximum if unknown.</param>
/// <param name="UsedDatabases">For each such shard with keys outside database 0: its number times 65,536, plus a bit per database.</param>
internal sealed record MemoryReport(
    long KeyBytesMax, long KeyRoom, long CommandBytesMax, long WorkBytes, ImmutableArray<long> Sizes = default,
    long DiskRoom = long.MaxValue, ImmutableArray<int> UsedDatabases = default)
{
    private const int NumbersPerShard = 5;
    private const long ColdnessMark = 1L << 32, SystemMark = 1L << 33;

    public ImmutableArray<long> Sizes { get; } = Sizes.IsDefault ? [] : Sizes;

    public ImmutableArray<int> UsedDatabases { get; } = UsedDatabases.IsDefault ? [] : UsedDatabases;

    internal static MemoryReport Of(MemoryBudget budget, ShardDirectory? shards, long diskRoom = long.MaxValue)
    {
        List<long> sizes = [];
        List<int> used = [];
        foreach (var cell in shards?.Running ?? [])
        {
            if (cell is not { State: ShardState.Leading, Size: var size } || size == default) continue;
            sizes.AddRange(cell.Shard, size.Bytes, size.VolatileBytes, size.Entries, size.KeyBytes);
            if (size.SystemBytes > 0) sizes.AddRange(SystemMark + cell.Shard, size.SystemBytes, 0, 0, 0);
            if (cell.Coldness is { IsKnown: true } cold) sizes.AddRange(ColdnessMark + cell.Shard, cold.Low, cold.High, 0, 0);
            int databases = 0;
            for (int database = 1; database < Databases.CountMax; database++)
                if (cell.KeysOf(database).Keys > 0) databases |= Databases.BitOf(database);
            if (databases != 0) used.Add((cell.Shard << Databases.Usual) | databases);
        }

        return new(budget.Plan.KeyBytesMax, budget.KeyRoom, budget.Plan.CommandBytesMax, budget.WorkBytes, [.. sizes], diskRoom, [.. used]);
    }

    /// <summary>Above this a copy of further keys would make an eviction policy delete some.</summary>
    internal long SpareKeyBytes() => KeyRoom - KeyBytesMax / 100 * (100 - ShardShares.KeyMemoryPercent);

    internal int DatabasesOf(int shard) => (ushort)UsedDatabases.FirstOrDefault(entry => entry >> Databases.Usual == shard);

    internal ShardSize SizeOf(int shard) => After(shard) is { IsEmpty: false } of
        ? new(of[0], of[1], of[2], of[3], After(SystemMark + shard) is [var system, ..] ? system : 0)
        : default;

    internal Coldness ColdnessOf(int shard) => After(ColdnessMark + shard) is [var low, var high, ..] ? new(low, high) : default;

    private ReadOnlySpan<long> After(long number)
    {
        for (int at = 0; at + NumbersPerShard <= Sizes.Length; at += NumbersPerShard)
            if (Sizes[at] == number) return Sizes.AsSpan(at + 1, NumbersPerShard - 1);
        return default;
    }
}
