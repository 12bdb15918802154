using Cluster.Archive.Moves;
using Cluster.Shards.Topology;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>
/// What an unsafe recovery does to a move (docs/operations/repair.md). The replicas that go on alone may
/// have lost marks. They get marks that agree with one outcome, and the move's driver reaches that outcome once the nodes run. Pure.
/// Invariants:
/// V1 No child serves a partial copy. One that must serve without its Ready mark is emptied, and filled from its parents (M34).
/// V2 The topology has the outcome: the move is undone if it has a cancellation, and finished otherwise. So a recovery can be resumed.
/// </summary>
internal static class MoveRecovery
{
    private const string Cancellation = "an unsafe recovery has undone it";

    /// <summary>Returns the layout to go on with.</summary>
    /// <param name="phasesOf">Those of the survivors' replicas of a shard, the newest log first.</param>
    public static ShardLayout? Decide(ShardLayout? layout, Func<int, List<MovePhase>> phasesOf)
    {
        if (layout is null || (layout.Map.IsMoving ? layout.Map : Unfinished(layout.Map)) is not { } map) return layout;
        var children = map.Children.Select(phasesOf).ToList();
        bool hasOpened = children.Exists(static phases => phases.Exists(HasServed));
        if (hasOpened || children.TrueForAll(static phases => phases is [var newest, ..] && ArchivedPhase.IsPastCopy(newest)))
            return layout.Map.IsMoving ? layout with { Cancellation = "" } : layout;
        return layout with { Map = map, Cancellation = Cancellation };
    }

    /// <summary>Whether a serving shard may hold or send away its commands, in a way that no driver would end.</summary>
    /// <param name="phases">Of its surviving replicas, the newest log first. Any of them may be elected.</param>
    public static bool IsStuck(TopologyContent content, int shard, List<MovePhase> phases) => content.Map[shard].LeftIn == 0
        ? phases is [MovePhase.Paused or MovePhase.Sealed, ..]
        : IsUndone(content) && phases.Contains(MovePhase.Sealed);

    /// <summary>V1.</summary>
    public static bool IsEmptied(TopologyContent content, int shard, MovePhase phase) =>
        shard >= 0 && content.Map[shard].BornIn > 0 && !ArchivedPhase.IsPastCopy(phase)
        && !(content.Map.Is(shard, ShardLife.Planned) && IsUndone(content));

    /// <summary>The mark that a replica needs to go on alone; null if it keeps its own.</summary>
    /// <param name="lsn">That the mark would get.</param>
    public static MoveMark? MarkFor(TopologyContent content, int shard, MoveMark mark, long lsn)
    {
        if (shard < 0) return null;
        var (_, life, bornIn, leftIn) = content.Map[shard];
        if (life == ShardLife.Planned) return IsEmptied(content, shard, mark.Phase) ? With(MovePhase.Ready, bornIn) : null;
        if (leftIn == 0) return StoredMark.Opened(mark, bornIn > 0, content.Map.Moves);
        var phase = life == ShardLife.Serving && IsUndone(content) ? MovePhase.Open : MovePhase.Sealed;
        return mark.Phase == phase && mark.Move == leftIn ? null : With(phase, leftIn);

        MoveMark With(MovePhase next, int move) => mark with { Phase = next, Move = move, Sequence = lsn };
    }

    /// <summary>For the operator. Null if the shard's fate says it all.</summary>
    public static string? TextOf(TopologyContent content, ShardOutcome outcome)
    {
        var (map, shard) = (content.Map, outcome.Shard);
        if (map.Is(shard, ShardLife.Retired) || (map.Parents.Contains(shard) && !IsUndone(content)))
            return $"its keys are in the shards of move {map[shard].LeftIn}";
        if (map.Is(shard, ShardLife.Planned) && IsUndone(content))
            return outcome.Fate == ShardRecoveryKind.KeepsQuorum
                ? "is dropped; it never served"
                : "is dropped; MAY BE LOST: all writes that it acknowledged, if it began to serve on the nodes that are given up";
        if (outcome.FilledFrom is not { } parents) return null;
        string lost = string.Join(", ", map.ParentsOf(shard).Except(parents));
        return lost.Length == 0
            ? $"is filled again from old shard {string.Join(", ", parents)}, without replication slots; "
                + "MAY BE LOST: all writes that the survivors do not have there"
            : $"LOST or outdated: its keys from old shard {lost}. The survivors have no whole copy of it ({map[shard].Keys}), and its "
                + "node lacks the newest of that shard. Its SQLite databases, buckets and journals may be incomplete";
    }

    /// <summary>For the operator. Null if no move is under way.</summary>
    public static string? TextOf(TopologyContent content) => !content.Map.IsMoving ? null
        : IsUndone(content) ? $"move {content.Map.Moves} is undone: shards {string.Join(", ", content.Map.Parents)} keep their keys"
        : $"move {content.Map.Moves} is finished: shards {string.Join(", ", content.Map.Children)} have the keys";

    private static bool IsUndone(TopologyContent content) => content.Layout is { Cancellation.Length: > 0 };

    private static bool HasServed(MovePhase phase) => ArchivedPhase.IsPastCopy(phase) && phase != MovePhase.Ready;

    /// <summary>The map during the newest move, if that has finished and all its parents still run.</summary>
    private static ShardMap? Unfinished(ShardMap map) =>
        map.Shards.Where(shard => shard.LeftIn == map.Moves).Select(static shard => shard.Life).ToHashSet() is not { Count: 1 } lives
        || !lives.Contains(ShardLife.Retired)
            ? null
            : map.During(map.Moves);
}
