using Cluster.Storage.Errors;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Archive.Moves;

/// <summary>The mark of a store that no node runs on.</summary>
internal static class StoredMark
{
    /// <summary>The newest in the log, committed or not; the default if there is none. Blocks.</summary>
    public static MoveMark Of(ShardStore store)
    {
        if (store.Find(MoveMark.Key) is not { Found: true } found)
            return default;
        var value = new byte[found.ValueLength(MoveMark.Key.Length)];
        Invariant.Check(store.ReadFromDisk(found.Location, MoveMark.Key, value) == ValueReadOutcome.Copied, "a mark can be read");
        return MoveMark.Read(value);
    }

    /// <summary>The mark with which a shard serves outside any move; null if it has that already.</summary>
    /// <param name="moves">The newest move of the map. The next move must not take the mark for its own.</param>
    public static MoveMark? Opened(MoveMark mark, bool isChild, int moves) => mark.Phase switch
    {
        MovePhase.None when !isChild => null,
        MovePhase.Open when mark.Move <= moves => null,
        MovePhase.None => new MoveMark(MovePhase.Open, moves),
        _ => mark with { Phase = MovePhase.Open, Move = Math.Min(mark.Move, moves) },
    };
}
