using System.Collections.Immutable;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Topology;

/// <summary>A node's <see cref="MemoryPlan"/>, and what new keys may still take there.</summary>
/// <param name="Sizes">
/// For each shard with keys that the node leads: its number, and the fields of its <see cref="ShardSize"/>. Under an evicting policy also
/// its number plus 2³², the fields of its <see cref="Coldness"/>, and two zeros. Older releases find no shard of that number.
/// </param>
/// <param name="DiskRoom">The free bytes of its disk above the level at which writes resume. The maximum if unknown.</param>
/// <param name="UsedDatabases">For each such shard with keys outside database 0: its number times 65,536, plus a bit per database.</param>
public sealed record MemoryReport(
    long KeyBytesMax, long KeyRoom, long CommandBytesMax, long WorkBytes, ImmutableArray<long> Sizes = default,
    long DiskRoom = long.MaxValue, ImmutableArray<int> UsedDatabases = default)
{
    private const int NumbersPerShard = 5;
    private const long ColdnessMark = 1L << 32;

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
            if (cell.Coldness is { IsKnown: true } cold) sizes.AddRange(ColdnessMark + cell.Shard, cold.Low, cold.High, 0, 0);
            int databases = 0;
            for (int database = 1; database < Databases.Count; database++)
                if (cell.KeysOf(database).Keys > 0) databases |= 1 << database;
            if (databases != 0) used.Add((cell.Shard << Databases.Count) | databases);
        }

        return new(budget.Plan.KeyBytesMax, budget.KeyRoom, budget.Plan.CommandBytesMax, budget.WorkBytes, [.. sizes], diskRoom, [.. used]);
    }

    /// <summary>Above this a copy of further keys would make an eviction policy delete some.</summary>
    internal long SpareKeyBytes() => KeyRoom - KeyBytesMax / 100 * (100 - ShardShares.KeyMemoryPercent);

    internal int DatabasesOf(int shard) => (ushort)UsedDatabases.FirstOrDefault(entry => entry >> Databases.Count == shard);

    internal ShardSize SizeOf(int shard) => After(shard) is { IsEmpty: false } of ? new(of[0], of[1], of[2], of[3]) : default;

    internal Coldness ColdnessOf(int shard) => After(ColdnessMark + shard) is [var low, var high, ..] ? new(low, high) : default;

    private ReadOnlySpan<long> After(long number)
    {
        for (int at = 0; at + NumbersPerShard <= Sizes.Length; at += NumbersPerShard)
            if (Sizes[at] == number) return Sizes.AsSpan(at + 1, NumbersPerShard - 1);
        return default;
    }
}

/// <summary>
/// Tells each shard what its other replicas have memory for. A node will need for a shard's keys what this one needs now, so its limit
/// holds also while it lags or is down. It also passes on what eviction needs to know of other nodes (C61).
/// </summary>
internal static class PeerMemory
{
    public static void Publish(NodeContext context, TopologyContent content, long now)
    {
        if (context.Shards is not { } shards) return;
        var tightest = new ReplicaMemory?[content.ShardCount];
        var nodes = new List<KeyMemory>();
        long ownBytes = MemoryBudget.OfProcess.KeyBytes, workBytes = long.MaxValue;
        foreach (var node in content.Nodes)
        {
            if (IsReader(node.Id) || context.Members.LastReportOf(node.Id)?.Memory is not { } report) continue;
            workBytes = Math.Min(workBytes, report.WorkBytes / content.Nodes.Length);
            bool[] holds = [.. Enumerable.Range(0, tightest.Length).Select(shard => Holds(node.Id, shard))];
            nodes.Add(new KeyMemory(report.KeyBytesMax, shard => shard < holds.Length && holds[shard]));
            long room = report.KeyBytesMax;
            for (int shard = 0; shard < tightest.Length; shard++)
                if (holds[shard]) room -= shards.StoreOf(shard)?.KeyBytes ?? 0;
            // It may have further shards. What it said before it went down would not show later deletes.
            if (context.Members.IsHere(node.Id, now)) room = Math.Min(room, report.KeyRoom);
            var limit = new ReplicaMemory(node.Name, ownBytes + room, MemoryGate.GraceOf(report.CommandBytesMax), report.CommandBytesMax);
            for (int shard = 0; shard < tightest.Length; shard++)
                if (holds[shard]) tightest[shard] = Tighter(limit, tightest[shard] ?? limit);
        }

        for (int shard = 0; shard < tightest.Length; shard++)
        {
            shards.Directory[shard].OtherReplicas = tightest[shard];
            if (!content.Map.Runs(shard)) shards.Directory[shard].ReportedSize = default;
            else if (context.Members[shard].Leader is { } leader && context.Members.LastReportOf(leader)?.Memory is { } report)
            {
                var cell = shards.Directory[shard];
                cell.ReportedSize = report.SizeOf(shard);
                if (cell.State != ShardState.Leading) cell.Coldness = report.ColdnessOf(shard);
            }
        }

        shards.Directory.Shares.Nodes = [.. nodes];
        MemoryBudget.OfProcess.PeerWorkBytes = workBytes;

        // R20. A node that was a voter until now counts while it still votes.
        bool IsReader(Guid node) =>
            content.IsReader(node) && !content.RunningShards.Any(shard => context.Members[shard].Voters.Contains(node));

        bool Holds(Guid node, int shard) =>
            content.Map.Runs(shard) && (context.Members[shard].Voters.Contains(node) || context.Members[shard].Learners.Contains(node));
    }

    private static ReplicaMemory Tighter(ReplicaMemory one, ReplicaMemory other)
    {
        if (other.KeyBytesMax < one.KeyBytesMax) (one, other) = (other, one);
        return one.RecordBytesMax <= other.RecordBytesMax ? one : one with { RecordBytesMax = other.RecordBytesMax };
    }
}
