using Cluster.Archive.Restore;

namespace Cluster.Node.Verbs.Finding;

/// <summary>One line of `archive find`.</summary>
/// <param name="First">The record with which it took effect.</param>
/// <param name="Name">Its kind in JSON.</param>
/// <param name="Text">What happened, and to how many items.</param>
internal sealed record FoundChange(ArchivedChange First, string Name, string Text)
{
    public const string Commit = "commit", Drop = "drop", Deletion = "delete";

    /// <summary>It keeps no operations, whose values may be large.</summary>
    public ArchivedChange First { get; } = First with { Operations = null };

    /// <summary>The time of its last record, in µs since 1970.</summary>
    public long Until { get; init; } = First.Time;

    /// <summary>A whole collection, bucket, table, database or journal has gone.</summary>
    public bool IsDrop { get; init; }

    /// <summary>The persistence id that an undo of these events must name.</summary>
    public string? Actor { get; init; }
}
