using System.Runtime.CompilerServices;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Pending;

/// <summary>
/// The effect of a shard's uncommitted records on its keys: each key's pending versions, and whole-shard marks. The owner bounds it by
/// calling <see cref="HasRoom"/> before appending. Owner only.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Entries are in LSN order, and those of one record are adjacent.
/// I2 Commits remove whole records from the front, truncations from the back. A truncation restores the exact earlier state.
/// I3 A key's pending state is its newest entry, unless a whole-shard mark is newer.
/// Recovery rebuilds the overlay from the records after the commit LSN.
/// </remarks>
internal sealed class PendingOverlay
{
    private readonly PendingQueue _entries;
    private readonly PendingIndex _index;
    private readonly int _operationsMax;
    private readonly long _bytesMax;
    private long _newestMark;

    public PendingOverlay(int operationsMax, long bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(operationsMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(bytesMax, 1);
        _operationsMax = operationsMax;
        _bytesMax = bytesMax;
        _entries = new PendingQueue();
        _index = new PendingIndex(_entries);
    }

    internal PendingQueue Entries => _entries;

    /// <summary>Any thread may read it.</summary>
    internal RecentChanges Recent { get; } = new();

    /// <summary>Each learns of every operation that is added.</summary>
    internal List<ReadSet> ReadSets { get; } = [];

    /// <summary>Pending operations, marks included.</summary>
    public int Operations => _entries.Count;

    /// <summary>Grows with every operation that is added.</summary>
    public long Version { get; private set; }

    public bool HasHadPages { get; private set; }

    /// <summary>Grows by one with each operation on a page, each whole-shard mark and each truncation.</summary>
    public long PageChanges { get; private set; }

    /// <summary>Grows whenever the <see cref="DatabaseTable"/> may have changed.</summary>
    internal long TableChanges { get; private set; }

    /// <summary>The size of the pending records.</summary>
    public long Bytes { get; private set; }

    /// <summary>The newest pending record that changes keys, or none.</summary>
    public Lsn LastLsn => _entries.IsEmpty ? Lsn.None : _entries[_entries.End - 1].Lsn;

    /// <summary>The newest pending record that empties the shard, or none.</summary>
    public Lsn WholeShardLsn => _newestMark == 0 ? Lsn.None : _entries[_newestMark].Lsn;

    /// <summary>
    /// Whether a record may be appended. An oversized record is accepted if nothing is pending. A record that changes no keys is always
    /// accepted. <paramref name="share"/> multiplies the limits, because a follower must be able to hold more than its leader.
    /// </summary>
    public bool HasRoom(int operations, long bytes, int share = 1) =>
        operations == 0
        || _entries.IsEmpty
        || (_entries.Count + (long)operations <= (long)_operationsMax * share && Bytes + bytes <= _bytesMax * share);

    /// <summary>More than three quarters of either limit is used, or as much as a small node has memory for.</summary>
    public bool IsNearlyFull => _entries.Count * 4L > _operationsMax * 3L || Bytes > _bytesMax - _bytesMax / 4
        || _entries.Count > MemoryBudget.Scale(512 << 10);

    /// <summary>Pass <paramref name="recordBytes"/> with the first operation of a record, and 0 with the others.</summary>
    public void AddPut(in KeyHash hash, Lsn lsn, ValueLocation location, int recordBytes, long expiresAt = 0) =>
        Add(PendingKind.Put, hash, lsn, location, recordBytes, expiresAt);

    public void AddDelete(in KeyHash hash, Lsn lsn, int recordBytes) => Add(PendingKind.Delete, hash, lsn, default, recordBytes, 0);

    public void AddFlushKeys(Lsn lsn, int recordBytes)
    {
        ref var entry = ref Append(lsn, recordBytes, out var sequence);
        entry.Kind = PendingKind.FlushKeys;
        entry.Older = _newestMark;
        _newestMark = sequence;
        NoteChangeOfAll(lsn);
        PageChanges++;
        TableChanges++;
    }

    /// <summary>Overlaps the cache misses of keys that are about to be found, added or committed.</summary>
    public void Prefetch(ReadOnlySpan<KeyHash> hashes)
    {
        foreach (ref readonly var hash in hashes)
            _index.Prefetch(hash);
    }

    /// <summary>The pending state of a key; false if nothing pending concerns it.</summary>
    public bool TryFind(in KeyHash hash, out KeyLookup lookup)
    {
        var sequence = _entries.IsEmpty ? 0 : _index.Find(hash);
        var mark = hash.IsSystem ? 0 : _newestMark;
        if (sequence > mark)
        {
            ref var entry = ref _entries[sequence];
            lookup = new KeyLookup(entry.Kind == PendingKind.Put, entry.Lsn, entry.Location, entry.ExpiresAt);
            return true;
        }

        if (mark != 0)
        {
            lookup = new KeyLookup(false, WholeShardLsn, default);
            return true;
        }

        lookup = default;
        return false;
    }

    /// <summary>Gives the key's pending value, if it has one, the mark with which it enters the directory.</summary>
    internal void SetMark(in KeyHash hash, uint mark)
    {
        if (_index.Find(hash) is > 0 and var sequence)
            _entries[sequence].Mark = Math.Max(1, mark);
    }

    /// <summary>Moves the records up to <paramref name="commit"/> into the directory.</summary>
    public void CommitThrough(Lsn commit, KeyDirectory directory)
    {
        long prefetchedEnd = 0;
        while (!_entries.IsEmpty)
        {
            var sequence = _entries.First;
            ref var entry = ref _entries[sequence];
            if (entry.Lsn > commit)
                return;
            if (sequence >= prefetchedEnd)
                prefetchedEnd = Prefetch(commit, directory);
            directory.Live?.Replaced.Committing = entry.Lsn;
            switch (entry.Kind)
            {
                case PendingKind.Put:
                    directory.Put(entry.Hash, entry.Location, entry.ExpiresAt);
                    if (entry.Mark != 0)
                        directory.SetMark(entry.Hash, entry.Mark);
                    break;
                case PendingKind.Delete:
                    directory.Remove(entry.Hash);
                    break;
                default:
                    directory.Clear();
                    if (_newestMark == sequence)
                        _newestMark = 0;
                    break;
            }

            if (entry.Kind != PendingKind.FlushKeys && !entry.Superseded)
                _index.Replace(sequence, older: 0);
            Bytes -= entry.RecordBytes;
            _entries.RemoveFirst();
        }
    }

    /// <summary>Undoes the records after <paramref name="keep"/>, newest first.</summary>
    public void TruncateAfter(Lsn keep)
    {
        PageChanges++;
        TableChanges++;
        while (!_entries.IsEmpty)
        {
            var sequence = _entries.End - 1;
            ref var entry = ref _entries[sequence];
            if (entry.Lsn <= keep)
                return;
            var older = entry.Older >= _entries.First ? entry.Older : 0;
            if (entry.Kind == PendingKind.FlushKeys)
            {
                _newestMark = older;
            }
            else
            {
                if (older != 0)
                    _entries[older].Superseded = false;
                _index.Replace(sequence, older);
            }

            Bytes -= entry.RecordBytes;
            _entries.RemoveLast();
        }
    }

    /// <summary>The key count once all pending records commit. Visits every pending operation.</summary>
    public long CountWith(KeyDirectory directory, int space = 0)
    {
        var emptied = _newestMark != 0;
        var count = emptied ? 0 : directory.Space(space)?.Count ?? 0;
        for (var sequence = emptied ? _newestMark + 1 : _entries.First; sequence < _entries.End; sequence++)
        {
            ref var entry = ref _entries[sequence];
            if (entry.Superseded || entry.Hash.IsHidden || entry.Hash.Space != space)
                continue;
            var exists = !emptied && directory.TryFindAsWriter(entry.Hash, out _, out _);
            if (entry.Kind == PendingKind.Put && !exists)
                count++;
            else if (entry.Kind == PendingKind.Delete && exists)
                count--;
        }

        return count;
    }

    /// <summary>Marks the spaces in which a key has a pending value. Visits every pending operation.</summary>
    internal void MarkWrittenSpaces(Span<bool> spaces)
    {
        for (var sequence = _entries.First; sequence < _entries.End; sequence++)
        {
            ref var entry = ref _entries[sequence];
            spaces[entry.Hash.Space] |= entry is { Kind: PendingKind.Put, Hash.IsHidden: false };
        }
    }

    /// <summary>Collects the keys with a pending value in an interval of the scan order. Visits every pending operation.</summary>
    internal void CollectPuts(int space, long from, long end, List<ScannedKey> found)
    {
        for (var sequence = _newestMark != 0 ? _newestMark + 1 : _entries.First; sequence < _entries.End; sequence++)
        {
            ref var entry = ref _entries[sequence];
            if (entry.Superseded || entry.Kind != PendingKind.Put || entry.Hash.IsHidden || entry.Hash.Space != space)
                continue;
            var position = ScannedKey.PositionOf(entry.Hash);
            if (position >= from && position < end)
                found.Add(new ScannedKey(position, entry.Location) { Hash = entry.Hash, ExpiresAt = entry.ExpiresAt });
        }
    }

    /// <summary>Overlaps the cache misses of the next entries that commit. Returns the sequence number after them.</summary>
    [SkipLocalsInit]
    private long Prefetch(Lsn commit, KeyDirectory directory)
    {
        Span<KeyHash> hashes = stackalloc KeyHash[DirectoryLoad.PrefetchMax];
        var count = 0;
        for (; count < Math.Min(hashes.Length, _entries.Count) && _entries[_entries.First + count].Lsn <= commit; count++)
            hashes[count] = _entries[_entries.First + count].Hash;
        if (count > 1)
        {
            Prefetch(hashes[..count]);
            directory.Prefetch(hashes[..count]);
        }

        return _entries.First + count;
    }

    private void Add(PendingKind kind, in KeyHash hash, Lsn lsn, ValueLocation location, int recordBytes, long expiresAt)
    {
        ref var entry = ref Append(lsn, recordBytes, out var sequence);
        entry.Kind = kind;
        entry.Hash = hash;
        HasHadPages |= hash.IsPage;
        PageChanges += hash.IsPage ? 1 : 0;
        if (!hash.IsHidden)
        {
            Recent.Note(hash, lsn);
        }
        else if (DatabaseEntry.Has(hash))
        {
            TableChanges++;
            NoteChangeOfAll(lsn);
        }

        for (var i = 0; i < ReadSets.Count; i++)
            ReadSets[i].NoteWrite(hash);
        entry.Location = location;
        entry.ExpiresAt = expiresAt;
        var older = _index.Add(sequence);
        entry.Older = older;
        if (older != 0)
            _entries[older].Superseded = true;
    }

    private void NoteChangeOfAll(Lsn lsn)
    {
        Recent.NoteAll(lsn);
        foreach (var reads in ReadSets)
            reads.NoteWriteOfAll();
    }

    private ref PendingEntry Append(Lsn lsn, int recordBytes, out long sequence)
    {
        Invariant.Check(LastLsn <= lsn, "I1: pending records come in LSN order");
        ref var entry = ref _entries.Add(out sequence);
        entry = default;
        entry.Lsn = lsn;
        entry.RecordBytes = recordBytes;
        Bytes += recordBytes;
        Version++;
        return ref entry;
    }
}
