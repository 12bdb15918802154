namespace Cluster.Shards.Slots.Changes;

/// <summary>The values are in cursors and travel between nodes: append only.</summary>
internal enum FeedStage : byte
{
    /// <summary>The consumer has nothing of the shard.</summary>
    Uncopied = 0,

    /// <summary>It may have a part of a copy, which a new copy must flush.</summary>
    Copying = 1,

    /// <summary>It has the shard as of a record before any seal.</summary>
    Reading = 2,

    /// <summary>It has everything of a shard that a move has replaced.</summary>
    Ended = 3,
}

/// <summary>How far a consumer has come in one shard.</summary>
/// <param name="Term">That of the record; 0 if it is not known.</param>
internal readonly record struct FeedPosition(FeedStage Stage, long Lsn = 0, long Term = 0);

/// <summary>Whole atomic writes of one shard, or a part of its copy. The items have the form of a note.</summary>
/// <param name="Position">Where they end.</param>
/// <param name="Behind">The later records that the replica had committed.</param>
internal sealed record FeedPiece(FeedPosition Position, byte[] Items, long Behind = 0);
