using System.Collections.Immutable;
using Cluster.Shards.Status;

namespace Cluster.Shards.Topology.Moves;

/// <summary>The newest move as this node sees it. It is also a part of the HTTP API, so fields may be added but never changed.</summary>
/// <param name="State">copying, cancelling, sealed, finished or cancelled; none in a cluster that was restored to before it.</param>
/// <param name="CopiedBytes">The size of the children. It falls when the copy starts again.</param>
/// <param name="BytesPerSecond">0: no limit.</param>
/// <param name="Reason">Why it is cancelled, or empty.</param>
internal sealed record MoveProgress(
    int Move, string State, ImmutableArray<int> Parents, ImmutableArray<int> Children, long CopiedBytes, long TotalBytes,
    long BytesPerSecond, string Reason)
{
    public const string Finished = "finished", Cancelled = "cancelled", None = "none";

    /// <param name="routed">The router's map, which shows the seal.</param>
    public static MoveProgress Of(ShardLayout layout, ShardMap routed, ShardDirectory directory)
    {
        var map = layout.Map;

        // Every cancellation has a reason. A restore gives none.
        string state = !map.IsMoving ? (!MoveRules.WasCancelled(map, map.Moves) ? Finished : layout.Cancellation is "" ? None : Cancelled)
            : routed.Stage > map.Stage && routed.Is(map.Children[0], ShardLife.Serving) ? "sealed"
            : layout.Cancellation.Length > 0 ? "cancelling"
            : "copying";
        long total = map.Parents.Sum(shard => directory[shard].Size.AllBytes);
        long copied = map.Children.Sum(shard => directory[shard].Size.AllBytes);
        return new(map.Moves, state, map.Parents, map.Children, Math.Min(copied, total), total, layout.BytesPerSecond, layout.Cancellation);
    }

    /// <summary>For callers who may not read keys.</summary>
    public MoveProgress WithoutKeys() => this with { Reason = CancellationReason.WithoutKeys(Reason) };

    /// <summary>One line for people.</summary>
    public override string ToString() => State switch
    {
        Finished => $"move {Move} is finished",
        Cancelled => $"move {Move} was cancelled: {Reason}",
        None => $"this cluster was restored to a time before move {Move} took effect",
        "cancelling" => $"move {Move} is being cancelled: {Reason}",
        "sealed" => $"move {Move} is sealed, and its new shards are opening",
        _ => $"move {Move} has copied {(TotalBytes == 0 ? 0 : 100 * CopiedBytes / TotalBytes)} % of {MoveCost.SizeText(TotalBytes)}",
    };
}
