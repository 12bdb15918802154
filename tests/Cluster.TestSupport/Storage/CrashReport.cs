namespace Cluster.TestSupport.Storage;

/// <summary>Counts the effects of power failures on unsynced data, so that a test can check that it covered every kind.</summary>
public sealed class CrashReport
{
    /// <summary>Sectors that reverted to their durable content.</summary>
    public long SectorsLost { get; internal set; }

    /// <summary>Unsynced sectors that reached the disk anyway.</summary>
    public long SectorsKept { get; internal set; }

    /// <summary>Sectors left with an earlier unsynced write.</summary>
    public long SectorsOfEarlierWrites { get; internal set; }

    /// <summary>Writes that reached the disk only in part.</summary>
    public long WritesTorn { get; internal set; }

    /// <summary>Files in which a later write reached the disk and an earlier one did not.</summary>
    public long WritesReordered { get; internal set; }

    /// <summary>Files whose length is neither the durable nor the last one.</summary>
    public long LengthsBetween { get; internal set; }

    /// <summary>Files whose truncation was undone.</summary>
    public long TruncationsLost { get; internal set; }

    public long CreationsLost { get; internal set; }

    public long DeletionsLost { get; internal set; }

    public long RenamesLost { get; internal set; }

    /// <summary>Folders in which a later change of a name reached the disk and an earlier one, of another name, did not.</summary>
    public long NamesReordered { get; internal set; }

    /// <summary>Every figure with its name.</summary>
    public IEnumerable<(string Name, long Count)> Figures =>
    [
        ("sectors lost", SectorsLost),
        ("un-synced sectors kept", SectorsKept),
        ("sectors with an earlier write", SectorsOfEarlierWrites),
        ("writes torn", WritesTorn),
        ("writes reordered", WritesReordered),
        ("lengths between", LengthsBetween),
        ("truncations lost", TruncationsLost),
        ("creations lost", CreationsLost),
        ("deletions lost", DeletionsLost),
        ("renames lost", RenamesLost),
        ("names reordered", NamesReordered),
    ];
}
