using System.Text;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Status;

/// <summary>
/// Whether a shard that this node leads refuses new data, and no other leader would take it (docs/design/page-log.md#refused-writes).
/// It only saves work and time: the shard decides each write itself. Any thread.
/// </summary>
internal static class WriteRefusal
{
    /// <summary>A refusal may end within this time, because a leader without room passes its shard on.</summary>
    public const int PatienceMillis = 3000;

    /// <summary>The cause, or null.</summary>
    public static string? Of(ShardCell shard) =>
        shard.State != ShardState.Leading ? null
        : Environment.TickCount64 >= shard.LacksRoomFrom ? TextOf(shard.Shard, ShardErrors.DiskFull)
        : shard.WritesStopped ? TextOf(shard.Shard, ShardErrors.ArchiveBehind)
        : NodeWithoutMemory(shard.OtherReplicas) is { } node ? TextOf(shard.Shard, Encoding.UTF8.GetBytes(PeerErrors.NoMemoryForKeys(node)))
        : null;

    private static string TextOf(int shard, ReadOnlySpan<byte> error) => PageLogException.Refused(shard, error).Message;

    /// <summary>System keys may pass the limit by a grace. Its second half is left to the commits under way, and to compaction.</summary>
    private static string? NodeWithoutMemory(ReplicaMemory? others)
    {
        var budget = MemoryBudget.OfProcess;
        if (budget.KeyRoom <= -ReplicaMemory.GraceOf(budget.Plan.CommandBytesMax) / 2) return "the shard's leader";
        return others is not null && others.KeyBytesMax - budget.KeyBytes <= -others.GraceBytes / 2 ? others.Node : null;
    }
}
