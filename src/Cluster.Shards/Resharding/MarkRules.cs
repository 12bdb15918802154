namespace Cluster.Shards.Resharding;

/// <summary>
/// Which marks a shard takes (docs/design/moves.md#marks). Requests may come late, twice or from a deposed driver.
/// Invariant: a move is decided, and a child is ready, only in the attempt that the shard itself has begun last.
/// </summary>
internal static class MarkRules
{
    /// <summary>The mark to append, or null if the shard keeps the one that it has.</summary>
    /// <param name="wanted">Without an attempt, <see cref="MovePhase.Moving"/> begins a new one.</param>
    /// <param name="bornIn">The move of which the shard is a child, or 0.</param>
    /// <param name="lsn">Of the record that the mark would be, at the least.</param>
    public static MoveMark? Next(MoveMark now, MoveMark wanted, int bornIn, long lsn)
    {
        if (wanted.Move < now.Move || wanted.Move < bornIn || now.Phase == MovePhase.Sealed) return null;
        return wanted.Move == bornIn ? OfChild(now, wanted, lsn) : OfParent(now, wanted with { Horizon = now.Horizon, Sequence = lsn });
    }

    private static MoveMark? OfParent(MoveMark now, MoveMark wanted)
    {
        bool isLater = wanted.Move > now.Move, isSameAttempt = !isLater && wanted.Attempt == now.Attempt;
        bool isUndecided = isLater || now.Phase is MovePhase.Moving or MovePhase.Paused;
        return wanted.Phase switch
        {
            _ when !isUndecided => null,
            MovePhase.Moving when wanted.Attempt == 0 => wanted with { Attempt = wanted.Sequence },
            MovePhase.Moving when isLater || wanted.Attempt > now.Attempt => wanted,
            MovePhase.Paused when isSameAttempt && now.Phase == MovePhase.Moving => wanted,
            MovePhase.Sealed when isSameAttempt && now.Phase == MovePhase.Paused => wanted,
            MovePhase.Open when isLater || wanted.Attempt >= now.Attempt => wanted,
            _ => null,
        };
    }

    private static MoveMark? OfChild(MoveMark now, MoveMark wanted, long lsn) => (now.Phase, wanted.Phase) switch
    {
        (MovePhase.None or MovePhase.Filling, MovePhase.Filling) when wanted.Attempt > now.Attempt && wanted.Sequence == 0 => wanted,
        (MovePhase.Filling, MovePhase.Filling) when wanted.Attempt > now.Attempt && wanted.Sequence == 1 => wanted, // It keeps its keys.
        (MovePhase.Filling, MovePhase.Filling) when wanted.Attempt == now.Attempt && wanted.Sequence == now.Sequence + 1 => wanted,
        (MovePhase.Filling, MovePhase.Ready) when wanted.Attempt == now.Attempt => wanted with { Sequence = lsn },
        (MovePhase.Ready, MovePhase.Open) => now with { Phase = MovePhase.Open },
        _ => null,
    };
}
