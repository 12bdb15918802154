namespace Cluster.Archive.Moves;

/// <summary>
/// Chooses between the parents and the children of each move, for logs that are cut at arbitrary records. Pure.
/// Invariants:
/// I1 The chosen shards have every key once, whatever the cuts are.
/// I2 No child is chosen whose cut lacks its Ready mark. No client wrote to any child before all of them were ready.
/// I3 A cut that is unknown never leads back to parents that may be stale. A shard with an unknown cut is chosen instead, and fails.
/// </summary>
internal static class MoveChoice
{
    /// <summary>Returns the last move that counts as made, or 0. <see cref="MoveHistory.After"/> has its shards.</summary>
    /// <param name="isReady">Whether a child's cut contains its Ready mark; null if the cut is unknown.</param>
    /// <param name="isSealed">Whether a parent's cut contains its seal; null if the cut is unknown.</param>
    public static int Make(MoveHistory history, Func<int, bool?> isReady, Func<int, bool?> isSealed)
    {
        var made = 0;
        foreach (var move in history.Moves)
        {
            var children = history.ChildrenOf(move).ConvertAll(child => isReady(child));
            if (children.Contains(false) || (children.Contains(null) && !MayBeMade(move)))
                break;
            made = move;
        }

        return made;

        // Retention deletes the shards of old moves, so a later move speaks for them.
        bool MayBeMade(int move)
        {
            var parents = history.ParentsOf(move).ConvertAll(parent => isSealed(parent));
            return !parents.Contains(false) && (parents.Contains(true)
                || history.Moves.Where(later => later >= move).SelectMany(history.ChildrenOf).Any(child => isReady(child) == true));
        }
    }
}
