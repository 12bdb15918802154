using Cluster.Actors.Slots.Changes;

namespace Cluster.Hosting;

/// <summary>Committed changes of one shard, in log order. An atomic write is never split between batches.</summary>
/// <param name="Shard">From 0.</param>
/// <param name="Through">The LSN up to which everything has been delivered. Reading can resume after it.</param>
/// <param name="Changes">Their keys and values are copies and may be kept. Empty if the records have changed no visible key.</param>
public sealed record ChangeBatch(int Shard, long Through, IReadOnlyList<Change> Changes)
{
    /// <summary>
    /// An opaque text to store in place of <see cref="Through"/>, for <see cref="ChangeSubscription.After"/>. It also names the cluster's
    /// history, and says whether the shard has ended.
    /// </summary>
    public string Position { get; internal init; } = "";

    /// <summary>The feeds of the shard's parents, which the same reading has delivered before.</summary>
    internal EndedFeed[] Earlier { get; init; } = [];
}
