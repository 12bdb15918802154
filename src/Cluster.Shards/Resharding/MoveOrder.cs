using Cluster.Shards.Batches;
using Cluster.Shards.Topology;

namespace Cluster.Shards.Resharding;

/// <summary>The requests with which a move's driver tells the meta shard its outcome. They are idempotent.</summary>
internal static class MoveOrder
{
    /// <summary>All children are open. The topology is to take <see cref="ShardMap.Finished"/>.</summary>
    public static void AddFinished(CommandBatch batch, int move) =>
        AdminRequest.AddTo(batch, AdminOperation.MoveFinished, Guid.Empty, move);

    /// <summary>The driver is about to cancel the move. Its successor would not know why.</summary>
    public static void AddReason(CommandBatch batch, Guid driver, int move, string reason) =>
        AdminRequest.AddTo(batch, AdminOperation.CancelMove, driver, move, value => value.Text(reason));

    /// <summary>All parents serve again, and the move can never be sealed. The topology is to drop its children.</summary>
    public static void AddCancelled(CommandBatch batch, int move, string reason) =>
        AdminRequest.AddTo(batch, AdminOperation.MoveCancelled, Guid.Empty, move, value => value.Text(reason));
}
