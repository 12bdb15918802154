namespace Cluster.Shards.Slots;

/// <summary>The view of a shard's log that slot management needs.</summary>
internal interface ISlotLog
{
    /// <summary>The oldest record that is still there.</summary>
    Lsn First { get; }

    Lsn Last { get; }

    /// <summary>The file bytes retained for the records from this LSN. The active segment is excluded, because it is kept anyway.</summary>
    long BytesFrom(Lsn lsn);

    /// <summary>Whether advancing over this range frees at least one segment.</summary>
    bool EndsSegmentWithin(Lsn from, Lsn to);

    /// <summary>Whether the range holds only slot advances and time records.</summary>
    bool IsQuiet(Lsn first, Lsn last);
}
