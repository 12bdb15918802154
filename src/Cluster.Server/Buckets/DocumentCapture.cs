using Cluster.Buckets.Documents;
using Cluster.Shards.Sources;

namespace Cluster.Server.Buckets;

/// <summary>Lists the changes of a bucket's open transaction for its slots. Each write counts as a transaction of the feed.</summary>
internal sealed class DocumentCapture(SourceDemand demand) : IDocumentListener, IDisposable
{
    private readonly ChangeList _list = new();
    private SlotSource? _wanted;
    private ListedTable _last = new("", []);
    private ListMark _write;

    public void BeginTransaction()
    {
        _wanted = demand.ForWrite();
        _list.Clear();
    }

    public void BeginWrite()
    {
        if (_wanted is null) return;
        _write = _list.Mark;
        _list.BeginTransaction();
    }

    public void UndoWrite()
    {
        if (_wanted is not null) _list.RollBack(_write);
    }

    public void Changed(string? collection, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (Select(collection ?? "")) _list.Add(_last, ChangeCode.Change, before, after);
    }

    public void Dropped(string collection)
    {
        if (Select(collection)) _list.Add(_last, ChangeCode.Drop);
    }

    public void Converted() => _list.UnlistAll(FlushCause.Import);

    /// <summary>The list of the transaction that is being committed. Null if no slot wants one.</summary>
    public byte[]? Finish() => _wanted is null ? null : _list.Finish();

    /// <summary>Frees the memory of a transaction that has not been committed. It can be used again.</summary>
    public void Dispose() => _list.Dispose();

    /// <summary>False if the collection is not listed.</summary>
    private bool Select(string collection)
    {
        if (_wanted is null) return false;
        if (_last.Name != collection) _last = new(collection, []);
        if (_wanted.Follows(collection)) return true;
        _list.Unlist(collection, FlushCause.Unlisted);
        return false;
    }
}
