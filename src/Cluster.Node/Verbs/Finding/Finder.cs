using Cluster.Archive.Restore;
using Cluster.Archive.Verify;

namespace Cluster.Node.Verbs.Finding;

/// <summary>Turns the archived records of one kind of data into lines. It gets each shard in turn, in the log's order.</summary>
internal abstract class Finder : IDisposable
{
    /// <inheritdoc cref="ArchiveSearch.DatabaseCount"/>
    public virtual int DatabaseCount => int.MaxValue;

    /// <inheritdoc cref="ArchiveSearch.Database"/>
    public virtual int? Database => 0;

    /// <summary>The one key whose changes it gets, or null.</summary>
    public virtual byte[]? Key => null;

    /// <inheritdoc cref="ArchiveSearch.Keys"/>
    public virtual Func<ReadOnlySpan<byte>, bool>? Keys => null;

    /// <summary>A change may have a time that is so many microseconds before its record.</summary>
    public virtual int LeadMax => 0;

    protected List<FoundChange> Found { get; } = [];

    public abstract IEnumerable<int> ShardsIn(ArchiveCatalog catalog);

    public abstract Task TakeAsync(ArchivedChange change, CancellationToken cancellation);

    /// <summary>All changes, oldest first. Those of a single key or log are found in that order, whatever their timestamps.</summary>
    public virtual List<FoundChange> Finish() => Found;

    /// <summary>The changes for which the times are printed: the last drop, or else the last change.</summary>
    /// <param name="changes">At least one.</param>
    public virtual Range Mistake(List<FoundChange> changes) =>
        changes.FindLastIndex(change => change.IsDrop) is >= 0 and var drop ? drop..(drop + 1) : ^1..;

    /// <summary>The options with which `archive undo` names the data of that change.</summary>
    public abstract string UndoOptions(FoundChange last);

    public virtual void Dispose()
    {
    }

    protected List<FoundChange> FoundByTime() => [.. Found.OrderBy(static change => (change.First.Time, change.First.Lsn.Value))];
}
