using Cluster.Shards.Batches.Forwarding;

namespace Cluster.Shards.Batches;

/// <summary>Batches that take effect in the order of their submission, as a shard tells them apart.</summary>
/// <param name="Owner">See <see cref="IBatchOwner.Lane"/>. All batches of a forward stream have the same.</param>
/// <param name="Number">Within a forward stream: <see cref="ForwardRequest.Lane"/>.</param>
internal readonly record struct Lane(object Owner, int Number = 0)
{
    public static Lane Of(CommandBatch batch) => new(batch.Owner!.Lane, batch.Progress.ForwardedLane);
}
