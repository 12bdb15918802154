using Cluster.Node.Verbs.Recovery;

namespace Cluster.Node.Verbs.RedisKeys;

internal static class UndoRule
{
    /// <summary>What happens to a key, or a part of one, that the mistake has changed. Null stands for one that does not exist.</summary>
    public static UndoEffect EffectOf<T>(T? before, T? after, T? now, bool wasWrittenLater)
        where T : class
    {
        // An earlier run of the same undo is a later write too, so this comes first.
        if (Equals(now, before)) return UndoEffect.Unchanged;
        if (wasWrittenLater || !Equals(now, after)) return UndoEffect.Conflict;
        if (before is null) return UndoEffect.Removed;
        return after is null ? UndoEffect.Restored : UndoEffect.Reverted;
    }
}
