using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Storage.Keys.Pending;

/// <summary>
/// The keys that one reader has looked up, and those that were written since it began. The reader and the store's owner fill it.
/// Pages are left out, because each change of one also writes its head (C18). A reader of a page without a head conflicts with any write.
/// Invariant: both sets only grow, so a key that is in both is noticed in whichever order they get it.
/// </summary>
internal sealed class ReadSet
{
    /// <summary>A larger set stands for all keys.</summary>
    private readonly int _keysMax = MemoryBudget.Scale(1 << 20);

    private readonly Lock _gate = new();

    /// <summary>Halves of hashes, which can only err towards a conflict. Null stands for all keys.</summary>
    private HashSet<ulong>? _read = [], _written = [];

    private volatile bool _hasConflict;
    private volatile bool _hasWrites;
    private volatile bool _hasReadHeadless;

    /// <summary>The reader may have seen different commits, or an outdated one.</summary>
    public bool HasConflict => _hasConflict || (_hasReadHeadless && _hasWrites);

    public void NoteRead(in KeyHash hash)
    {
        if (hash.IsPage && PageKey.OwnerOf(hash).Lsn == 0)
            _hasReadHeadless = true;
        if (hash.IsPage || _hasConflict)
            return;
        lock (_gate)
            Add(hash, ref _read, _written);
    }

    public void NoteWrite(in KeyHash hash)
    {
        _hasWrites = true;
        if (hash.IsPage || _hasConflict)
            return;
        lock (_gate)
            Add(hash, ref _written, _read);
    }

    /// <summary>For a count or a scan.</summary>
    public void NoteReadOfAll()
    {
        lock (_gate)
            AddAll(ref _read, _written);
    }

    /// <summary>A flush or a swap of databases changes what any name means.</summary>
    public void NoteWriteOfAll() => _hasConflict = true;

    private void Add(in KeyHash hash, ref HashSet<ulong>? to, HashSet<ulong>? others)
    {
        if (others is null || others.Contains(hash.Low))
            _hasConflict = true;
        else if (to is not null && to.Add(hash.Low) && to.Count > _keysMax)
            AddAll(ref to, others);
    }

    private void AddAll(ref HashSet<ulong>? to, HashSet<ulong>? others)
    {
        to = null;
        if (others is not { Count: 0 })
            _hasConflict = true;
    }
}
