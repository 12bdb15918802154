using System.Diagnostics.CodeAnalysis;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>
/// The batches of connections that wait at a leader, and end with a write whose reply no record carries (R11). Owned by the shard's actor.
/// Invariant: each is in <see cref="WaitingBatches"/>, so nobody changes or reuses it.
/// </summary>
internal sealed class UnrecordedBatches
{
    private readonly Dictionary<SessionStamp, CommandBatch> _batches = [];

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>The reply to a try names its place in this leader's line, so it is of no use to the next leader.</summary>
    public void NoteWaiting(CommandBatch batch)
    {
        if (batch is { Stamp.IsPresent: true, Attempt.IsExplicit: false, Attempt.LastUnrecorded: >= 0, Replies.HasDeferred: false }
            && !batch.Arguments.IsTry(0))
            _batches[batch.Stamp] = batch;
    }

    public void NoteLeft(CommandBatch batch)
    {
        if (!IsEmpty && _batches.GetValueOrDefault(batch.Stamp) == batch) _batches.Remove(batch.Stamp);
    }

    public bool TryTake(SessionStamp stamp, [NotNullWhen(true)] out CommandBatch? batch) => _batches.Remove(stamp, out batch);

    public void Clear() => _batches.Clear();
}
