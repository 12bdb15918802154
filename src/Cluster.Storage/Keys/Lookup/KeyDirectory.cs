using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// Maps a shard's committed keys to their value locations and expiry times. Uses unmanaged memory and no object per key: about 37 bytes per
/// key, plus 22 if it expires. One writer; lock-free readers on any thread.
/// </summary>
/// <remarks>
/// A linear hash table of pages. An insert that exceeds the load limit splits one page, so the table never rehashes as a whole. After a
/// crash the directory is rebuilt from the log.
/// System keys, pages and garbage markers each live in a directory of their own, which counts, scans and expiry do not reach. So do the
/// keys of each space but 0. Expiry times are only tracked: a key is removed when its delete commits.
/// Invariants:
/// I1 A replaced page stays readable and unchanged until every reader that may hold it has left its guard.
/// I2 A split publishes the new page, then the bucket count, then the reduced page. A reader that misses a key therefore rereads the count
///   and retries if the key's bucket has changed.
/// I3 <see cref="Clear"/> publishes an empty table. The old one never changes again.
/// </remarks>
internal sealed unsafe class KeyDirectory : IDisposable
{
    // Entries per page on average: small enough that growing a page copies about a kilobyte, large enough that page header,
    // allocator and pointer together cost one or two bytes per key.
    private const int EntriesPerBucket = 32;

    // While a cleared table is being freed, each change frees this many of its pages.
    private const int TableBucketsPerChange = 4;

    // Its pages are packed when it has lost three quarters of its keys, and at least this many.
    private const int DeletesBeforePacking = 8192;

    // Most pages of a table of the right size end with 28 to 36 entries.
    private const int FirstCapacityWhenExpected = 27;

    private readonly EpochDomain _epochs;
    private readonly PageReclaimer _reclaimer;
    private readonly ExpiryIndex _expiries = new();
    private nint _table;
    private long _count;
    private long _pageBytes;
    private long _countMax;
    private long _nextToPack;
    private volatile KeyDirectory? _system;
    private volatile KeyDirectory? _pages;
    private volatile KeyDirectory? _markers;
    private volatile KeyDirectory?[]? _bySpace;
    private volatile KeyDirectory[] _spaces;
    private bool _isExpecting;

    public KeyDirectory(EpochDomain epochs)
    {
        _epochs = epochs;
        _spaces = [this];
        _reclaimer = new PageReclaimer(epochs);
        _table = (nint)KeyTable.Allocate();
    }

    /// <summary>Null if sizes are not tracked.</summary>
    internal LiveData? Live { get; init; }

    internal AccessClock Access { get; private init; } = new();

    internal EpochDomain Epochs => _epochs;

    /// <summary>Not up to date for hidden keys.</summary>
    internal BucketEnds Ends { get; private set; } = new();

    /// <summary>Number of keys in its own space. Any thread.</summary>
    public long Count => Volatile.Read(ref _count);

    /// <summary>Unmanaged bytes, including those awaiting reclamation. Writer only.</summary>
    public long AllocatedBytes =>
        KeyTable.Bytes(Table()) + _pageBytes + _reclaimer.PendingBytes + _expiries.AllocatedBytes + HiddenBytes
        + SumOfSpaces(static space => space.AllocatedBytes);

    /// <summary>
    /// What its entries count in the memory budget, with the spare room in their pages and in the allocator. Unlike
    /// <see cref="AllocatedBytes"/> it falls with the first deletes, whose room new keys take. Writer only.
    /// </summary>
    internal long BudgetedBytes =>
        Math.Max(_pageBytes, _count * (KeyPage.EntryBytes + 1) * 3 / 2) + ExpiringCount * (sizeof(long) + ExpiryLeaf.EntryBytes) * 3 / 2
        + (_system?.BudgetedBytes ?? 0) + (_pages?.BudgetedBytes ?? 0) + (_markers?.BudgetedBytes ?? 0)
        + SumOfSpaces(static space => space.BudgetedBytes) + (Owners?.BudgetedBytes ?? 0);

    /// <summary>The budget no longer counts them, so they must be freed soon. Writer only.</summary>
    internal bool HasClearedTables => _reclaimer.HasTables || _pages is { HasClearedTables: true }
        || Array.Exists(_spaces, static space => space._reclaimer.HasTables);

    /// <summary>This directory, and those of the other spaces that ever had a key, in the order of their numbers. Any thread.</summary>
    internal ReadOnlySpan<KeyDirectory> Spaces => _spaces;

    /// <summary>The space whose keys it holds.</summary>
    internal int Number { get; private init; }

    /// <summary>The number of pages. Any thread.</summary>
    public long PageCount => _pages?.Count ?? 0;

    /// <summary>Null if there never was one.</summary>
    internal KeyDirectory? SystemKeys => _system;

    /// <summary>Null if there never was a page.</summary>
    internal KeyDirectory? Pages => _pages;

    /// <summary>The garbage markers; null if there never was one.</summary>
    internal KeyDirectory? Markers => _markers;

    /// <summary>The number of keys with an expiry time. Any thread.</summary>
    public long ExpiringCount => _expiries.Count;

    /// <summary>When the first key expires, in µs since 1970; null if none does. Writer only.</summary>
    public long? EarliestExpiry => _expiries.TryFirst(ExpiryTime.Lowest, out var first) ? first.At : null;

    /// <summary>Live bytes per file; null if they are not tracked.</summary>
    internal FileUsage? Usage { get; init; }

    private bool HoldsHiddenKeys { get; init; }

    private bool HoldsSystemKeys { get; init; }

    /// <summary>The directory of space 0 looks after their memory.</summary>
    private KeyDirectory? Owners => HoldsHiddenKeys || Number != 0 ? null : Live?.Owners;

    private long HiddenBytes =>
        (_system?.AllocatedBytes ?? 0) + (_pages?.AllocatedBytes ?? 0) + (_markers?.AllocatedBytes ?? 0) + (Owners?.AllocatedBytes ?? 0);

    /// <summary>Makes one block of <see cref="PackedPages"/> if many keys have gone. False if it does nothing. Writer only.</summary>
    internal bool Pack(MemoryBudget budget)
    {
        if (_count > _countMax / 4 || _countMax - _count < DeletesBeforePacking)
        {
            _nextToPack = 0;
            foreach (var space in Spaces[1..])
            {
                if (space.Pack(budget))
                    return true;
            }

            return _pages?.Pack(budget) == true || _system?.Pack(budget) == true;
        }

        if (!budget.Expect(PackedPages.Bytes))
            return false;
        _nextToPack = PackedPages.Pack(Table(), _nextToPack, _reclaimer, ref _pageBytes);
        if (_nextToPack >= KeyTable.Buckets(Table()))
            _countMax = _count;
        return true;
    }

    /// <summary>Any thread.</summary>
    public bool TryFind(in KeyHash hash, out ValueLocation location) => TryFind(hash, out location, out _);

    /// <summary><paramref name="expiresAt"/> is in µs since 1970, 0 for never. Any thread.</summary>
    public bool TryFind(in KeyHash hash, out ValueLocation location, out long expiresAt)
    {
        using var guard = _epochs.Enter();
        return Find(hash, out location, out expiresAt);
    }

    /// <summary>Looks up several keys, each at a moment of its own, and overlaps their cache misses. Any thread.</summary>
    internal void FindAll(ReadOnlySpan<KeyHash> hashes, Span<KeyLookup> found)
    {
        using var guard = _epochs.Enter();
        for (var i = 0; i < hashes.Length; i++)
        {
            if (i % DirectoryLoad.PrefetchMax == 0 && hashes.Length - i > 1)
                this.Prefetch(hashes.Slice(i, Math.Min(DirectoryLoad.PrefetchMax, hashes.Length - i)));
            found[i] = Find(hashes[i], out var location, out var expiresAt) ? new KeyLookup(true, Lsn.None, location, expiresAt) : default;
        }
    }

    /// <summary>A lookup without an epoch guard. Safe only on the writer's thread, because no other thread frees pages.</summary>
    public bool TryFindAsWriter(in KeyHash hash, out ValueLocation location, out long expiresAt) => Find(hash, out location, out expiresAt);

    /// <summary>
    /// Returns true if the key is new. <paramref name="expiresAt"/> (µs since 1970, 0 for never) replaces any earlier expiry time. Writer
    /// only.
    /// </summary>
    public bool Put(in KeyHash hash, ValueLocation location, long expiresAt = 0)
    {
        if (IsDelegated(hash))
            return OpenDirectoryOf(hash).Put(hash, location, expiresAt);
        var table = Table();
        FreeSomeOfClearedTables();
        Usage?.Add(location, HoldsSystemKeys);
        ref var slot = ref KeyTable.Slot(table, LinearAddress.Bucket(hash.Low, KeyTable.Buckets(table)));
        var page = (KeyPage*)slot;
        if (page != null)
        {
            var index = KeyPage.IndexOf(page, hash);
            if (index >= 0)
            {
                Usage?.Drop(KeyPage.Entry(page, index)->Location, HoldsSystemKeys);
                Live?.Change(hash, KeyPage.Entry(page, index)->Location, location);
                Touch(KeyPage.Entry(page, index));
                Overwrite(ref slot, page, index, hash, location, expiresAt);
                return false;
            }
        }

        if (page == null || page->Count == page->Capacity || (expiresAt != 0 && HasNoRoomForTime(page)))
            page = Replace(
                ref slot, page, page != null ? page->Count + 1 : _isExpecting ? FirstCapacityWhenExpected : 1,
                (page == null ? 0 : KeyPage.Expiring(page)) + (expiresAt != 0 ? 1 : 0));
        KeyPage.Append(page, hash, location, expiresAt, Access.MarkOf(KeyHeat.New));
        NoteEnd(hash, page);
        Live?.Change(hash, default, location);
        if (expiresAt != 0)
            _expiries.Add(TimeOf(hash, expiresAt));
        Volatile.Write(ref _count, _count + 1);
        if (_count > KeyTable.Buckets(table) * EntriesPerBucket)
            Split(table);
        return true;
    }

    /// <summary>Writer only. False if there was no such key.</summary>
    public bool Remove(in KeyHash hash)
    {
        if (IsDelegated(hash))
            return OpenDirectoryOf(hash).Remove(hash);
        var table = Table();
        FreeSomeOfClearedTables();
        ref var slot = ref KeyTable.Slot(table, LinearAddress.Bucket(hash.Low, KeyTable.Buckets(table)));
        var page = (KeyPage*)slot;
        var index = page == null ? -1 : KeyPage.IndexOf(page, hash);
        if (index < 0)
            return false;
        var expiresAt = KeyPage.ExpiresAt(page, index);
        if (expiresAt != 0)
            _expiries.Remove(TimeOf(hash, expiresAt));
        Usage?.Drop(KeyPage.Entry(page, index)->Location, HoldsSystemKeys);
        Live?.Change(hash, KeyPage.Entry(page, index)->Location, default);
        KeyPage.RemoveAt(page, index);
        NoteEnd(hash, page);
        Volatile.Write(ref _count, _count - 1);
        if (page->Count == 0)
        {
            Volatile.Write(ref slot, 0);
            Retire(page);
        }
        else if (page->Count < page->Capacity / 2)
        {
            Replace(ref slot, page, page->Count, KeyPage.Expiring(page));
        }

        return true;
    }

    /// <summary>Null without such a key. On another thread than the writer's, only while no key is added or removed.</summary>
    internal uint? MarkOf(in KeyHash hash)
    {
        using var guard = _epochs.Enter();
        var entry = EntryOf(hash);
        return entry == null ? null : entry->Mark;
    }

    /// <summary>Notes a use of the key, if it exists. Writer only.</summary>
    internal void Touch(in KeyHash hash) => Touch(EntryOf(hash));

    /// <summary>
    /// Notes a use of each key that exists. Any thread. A use is lost, or counts for a neighbour, if the writer moves the entry just then.
    /// </summary>
    /// <param name="seed">Differs from call to call.</param>
    internal void TouchAll(ReadOnlySpan<KeyHash> hashes, ulong seed)
    {
        using var guard = _epochs.Enter();
        foreach (ref readonly var hash in hashes)
        {
            var entry = EntryOf(hash);
            // A hot key's mark rarely changes, so its line can stay in the caches of all cores.
            if (entry != null && Access.Touched(entry->Mark, ref seed) is var mark && mark != entry->Mark)
                entry->Mark = mark;
        }
    }

    /// <summary>The key must exist. Writer only.</summary>
    internal void SetMark(in KeyHash hash, uint mark) => EntryOf(hash)->Mark = mark;

    /// <summary>Removes all keys in constant time. Writer only.</summary>
    public void Clear()
    {
        if (_count == 0 && PageCount == 0 && _markers is null or { Count: 0 } && SumOfSpaces(static space => space.Count) == 0)
            return;
        if (!HoldsHiddenKeys && Number == 0)
        {
            Usage?.DropAll();
            Live?.Clear();
        }

        _pages?.Clear();
        _markers?.Clear();
        foreach (var space in Spaces[1..])
            space.Clear();
        var old = Table();
        Volatile.Write(ref _table, (nint)KeyTable.Allocate());
        Volatile.Write(ref _count, 0);
        (_isExpecting, Ends) = (false, new BucketEnds());
        _expiries.Clear();
        _reclaimer.Retire(old, KeyTable.Bytes(old) + _pageBytes);
        _pageBytes = 0;
        FreeSomeOfClearedTables();
    }

    /// <summary>Frees retired pages, and up to this many pages of cleared tables. The writer calls it when idle.</summary>
    public void Reclaim(int tableBuckets)
    {
        _countMax = Math.Max(_countMax, _count);
        _reclaimer.Reclaim();
        _reclaimer.ReclaimTables(tableBuckets);
        _expiries.FreeRetired(tableBuckets);
        _system?.Reclaim(tableBuckets);
        _pages?.Reclaim(tableBuckets);
        _markers?.Reclaim(tableBuckets);
        Owners?.Reclaim(tableBuckets);
        foreach (var space in Spaces[1..])
            space.Reclaim(tableBuckets);
    }

    /// <summary>Waits for readers inside a guard; those that come later get an <see cref="ObjectDisposedException"/>.</summary>
    public void Dispose()
    {
        var table = (KeyTable*)Interlocked.Exchange(ref _table, 0);
        if (table == null)
            return;
        _reclaimer.Retire(table, KeyTable.Bytes(table) + _pageBytes);
        _reclaimer.ReclaimAll();
        _expiries.Dispose();
        _system?.Dispose();
        _pages?.Dispose();
        _markers?.Dispose();
        Owners?.Dispose();
        foreach (var space in Spaces[1..])
            space.Dispose();
        _pageBytes = 0;
    }

    internal KeyTable* Table()
    {
        var table = (KeyTable*)Volatile.Read(ref _table);
        ObjectDisposedException.ThrowIf(table == null, this);
        return table;
    }

    /// <summary>The table that would have the key.</summary>
    internal KeyTable* TableOf(in KeyHash hash) => (IsDelegated(hash) ? DirectoryOf(hash) ?? this : this).Table();

    /// <summary>Null if the space never had a key. Any thread.</summary>
    internal KeyDirectory? Space(int number) => number == 0 ? this : _bySpace?[number];

    /// <summary>Adds up a figure of the spaces other than 0.</summary>
    internal long SumOfSpaces(Func<KeyDirectory, long> figure)
    {
        long sum = 0;
        foreach (var space in Spaces[1..])
            sum += figure(space);
        return sum;
    }

    /// <summary>The locations of all keys, hidden ones too, with the guarantees of <see cref="Scan"/>. Any thread.</summary>
    internal IEnumerable<ValueLocation> AllLocations()
    {
        var found = new List<ValueLocation>();
        foreach (var directory in _spaces.Concat([_system, _pages, _markers]).OfType<KeyDirectory>())
        {
            ulong cursor = 0;
            do
            {
                found.Clear();
                cursor = directory.Scan(cursor, count: 1024, found);
                foreach (var location in found)
                    yield return location;
            }
            while (cursor != 0);
        }
    }

    /// <summary>
    /// Adds keys that have expired at <paramref name="now"/> to <paramref name="found"/>, earliest first. Visits up to
    /// <paramref name="max"/> keys and advances the cursor, which wraps around at the end. Writer only; no disk access.
    /// </summary>
    public void NextExpired(long now, int max, ref ExpiryCursor cursor, List<ExpiredKey> found)
    {
        var table = Table();
        var from = cursor.From;
        for (; max > 0; max--)
        {
            if (!_expiries.TryFirst(from, out var time) || time.At > now)
            {
                cursor = default;
                return;
            }

            // The index stores 32 bits of the hash, which identify the bucket while there are fewer than 2^32 buckets.
            var page = (KeyPage*)KeyTable.Slot(table, LinearAddress.Bucket(time.HashBits, KeyTable.Buckets(table)));
            var before = found.Count;
            KeyPage.CollectExpiring(page, time.HashBits, time.At, found);
            Invariant.Check(found.Count > before, "the expiry index holds only keys of the directory");
            if (!time.TryNext(out from))
            {
                cursor = default;
                return;
            }
        }

        cursor = new ExpiryCursor(from);
    }

    /// <summary>
    /// Points a key at the copy that a merge made of its value. Returns false, changing nothing, if the key no longer points into the
    /// merge's sources because it was overwritten or deleted. Writer only.
    /// </summary>
    internal bool Move(in KeyHash hash, MergeSources sources, ValueLocation to, out ValueLocation from)
    {
        from = default;
        if (IsDelegated(hash))
            return OpenDirectoryOf(hash).Move(hash, sources, to, out from);
        var table = Table();
        var page = (KeyPage*)KeyTable.Slot(table, LinearAddress.Bucket(hash.Low, KeyTable.Buckets(table)));
        var index = page == null ? -1 : KeyPage.IndexOf(page, hash);
        if (index < 0)
            return false;
        from = KeyPage.Entry(page, index)->Location;
        if (!sources.Holds(from.File))
            return false;
        KeyPage.SetLocation(page, index, to);
        Usage?.Move(from, to, HoldsSystemKeys);
        return true;
    }

    /// <summary>Presizes an empty directory for this many keys. Writer only.</summary>
    internal void Expect(long keys)
    {
        if (_count > 0 || keys <= KeyTable.Buckets(Table()) * EntriesPerBucket)
            return;
        var old = Table();
        Volatile.Write(ref _table, (nint)KeyTable.Allocate((keys + EntriesPerBucket - 1) / EntriesPerBucket));
        _reclaimer.Retire(old, KeyTable.Bytes(old));
        _isExpecting = true;
    }

    /// <summary>Ends the bulk load, so that new pages start small again. Writer only.</summary>
    internal void EndExpecting() => _isExpecting = false;

    /// <summary>
    /// Adds key locations to <paramref name="found"/>, whole buckets at a time, until there are <paramref name="count"/>. Start with cursor
    /// 0; returns the next cursor, or 0 at the end. A key that exists throughout the scan is returned exactly once. Any other key is
    /// returned at most once per put. Any thread; takes bounded time.
    /// </summary>
    public ulong Scan(ulong cursor, int count, List<ValueLocation> found) => DirectoryScan.Scan(this, cursor, count, found);

    private bool Find(in KeyHash hash, out ValueLocation location, out long expiresAt)
    {
        if (IsDelegated(hash) && DirectoryOf(hash) is { } hidden)
            return hidden.Find(hash, out location, out expiresAt);
        var table = Table();
        var buckets = KeyTable.Buckets(table);
        while (true)
        {
            var bucket = LinearAddress.Bucket(hash.Low, buckets);
            var page = (KeyPage*)Volatile.Read(ref KeyTable.Slot(table, bucket));
            if (page != null && KeyPage.TryRead(page, hash, out location, out expiresAt))
                return true;
            var bucketsNow = KeyTable.Buckets(table);
            if (bucketsNow == buckets || LinearAddress.Bucket(hash.Low, bucketsNow) == bucket)
            {
                location = default;
                expiresAt = 0;
                return false;
            }

            buckets = bucketsNow;
        }
    }

    private DirectoryEntry* EntryOf(in KeyHash hash)
    {
        var table = TableOf(hash);
        var page = (KeyPage*)Volatile.Read(ref KeyTable.Slot(table, LinearAddress.Bucket(hash.Low, KeyTable.Buckets(table))));
        return page != null && KeyPage.IndexOf(page, hash) is >= 0 and var index ? KeyPage.Entry(page, index) : null;
    }

    private void Touch(DirectoryEntry* entry)
    {
        if (entry != null && !HoldsHiddenKeys)
            entry->Mark = Access.Touched(entry->Mark);
    }

    private void Overwrite(ref nint slot, KeyPage* page, int index, in KeyHash hash, ValueLocation location, long expiresAt)
    {
        var before = KeyPage.ExpiresAt(page, index);
        if (before == expiresAt)
        {
            KeyPage.SetLocation(page, index, location);
            return;
        }

        if (before != 0)
            _expiries.Remove(TimeOf(hash, before));
        else if (HasNoRoomForTime(page))
            page = Replace(ref slot, page, page->Count, KeyPage.Expiring(page) + 1);
        KeyPage.Set(page, index, location, expiresAt);
        NoteEnd(hash, page);
        if (expiresAt != 0)
            _expiries.Add(TimeOf(hash, expiresAt));
    }

    /// <summary>After a change of one key. A page without room for times has had another key that lasts, if it has two.</summary>
    private void NoteEnd(in KeyHash hash, KeyPage* page)
    {
        if (!HoldsHiddenKeys && (page->ExpiryCapacity > 0 || page->Count < 2))
            Ends.Set(LinearAddress.Bucket(hash.Low, KeyTable.Buckets(Table())), KeyPage.End(page));
    }

    private static bool HasNoRoomForTime(KeyPage* page) => page->ExpiryCapacity == 0 || KeyPage.Expiring(page) == page->ExpiryCapacity;

    /// <summary>
    /// Publishes a copy of the page with room for <paramref name="count"/> entries and <paramref name="expiring"/> expiry times.
    /// </summary>
    private KeyPage* Replace(ref nint slot, KeyPage* page, int count, int expiring)
    {
        var copy = Allocate(count, expiring);
        if (page != null)
            KeyPage.CopyAll(page, copy);
        Volatile.Write(ref slot, (nint)copy);
        if (page != null)
            Retire(page);
        return copy;
    }

    /// <summary>Adds one bucket, and moves its share of entries out of the one bucket that held them.</summary>
    private void Split(KeyTable* table)
    {
        var next = KeyTable.Buckets(table);
        ref var source = ref KeyTable.Slot(table, LinearAddress.SplitSource(next));
        var page = (KeyPage*)source;
        KeyTable.PrepareNext(table);
        if (page == null)
        {
            KeyTable.PublishNext(table);
            return;
        }

        int moving = 0, movingExpiring = 0;
        for (var i = 0; i < page->Count; i++)
        {
            if (LinearAddress.Bucket(KeyPage.Entry(page, i)->Low, next + 1) != next)
                continue;
            moving++;
            movingExpiring += page->ExpiryCapacity > 0 && KeyPage.ExpiresAt(page, i) != 0 ? 1 : 0;
        }

        var moved = moving == 0 ? null : Allocate(moving, movingExpiring);
        var kept = moving == page->Count ? null : Allocate(page->Count - moving, KeyPage.Expiring(page) - movingExpiring);
        for (var i = 0; i < page->Count; i++)
        {
            var entry = KeyPage.Entry(page, i);
            var hash = new KeyHash(entry->Low, entry->High);
            var expiresAt = page->ExpiryCapacity > 0 ? KeyPage.ExpiresAt(page, i) : 0;
            KeyPage.Append(LinearAddress.Bucket(hash.Low, next + 1) == next ? moved : kept, hash, entry->Location, expiresAt, entry->Mark);
        }

        Volatile.Write(ref KeyTable.Slot(table, next), (nint)moved);
        KeyTable.PublishNext(table);
        Volatile.Write(ref source, (nint)kept);
        Retire(page);
        Ends.Set(next, KeyPage.End(moved));
        Ends.Set(LinearAddress.SplitSource(next), KeyPage.End(kept));
    }

    private KeyPage* Allocate(int count, int expiring)
    {
        var page = KeyPage.Allocate(count, expiring);
        _pageBytes += (long)page->Bytes;
        return page;
    }

    private void Retire(KeyPage* page)
    {
        _pageBytes -= (long)page->Bytes;
        _reclaimer.Retire(page);
    }

    private void FreeSomeOfClearedTables()
    {
        if (_reclaimer.HasTables)
            _reclaimer.ReclaimTables(TableBucketsPerChange);
    }

    private bool IsDelegated(in KeyHash hash) => hash.IsHidden ? !HoldsHiddenKeys : hash.Space != Number;

    /// <summary>For a delegated key. Null if no key of its kind was stored yet.</summary>
    private KeyDirectory? DirectoryOf(in KeyHash hash) =>
        !hash.IsHidden ? Space(hash.Space) : hash.IsSystem ? _system : hash.IsMarker ? _markers : _pages;

    /// <summary>Writer only.</summary>
    private KeyDirectory OpenDirectoryOf(in KeyHash hash)
    {
        if (DirectoryOf(hash) is { } known)
            return known;
        if (!hash.IsHidden)
        {
            var space = new KeyDirectory(_epochs) { Usage = Usage, Live = Live, Access = Access, Number = hash.Space };
            _spaces = [.. _spaces.Append(space).OrderBy(static one => one.Number)];
            Volatile.Write(ref (_bySpace ??= new KeyDirectory?[SpaceKeys.Spaces])[hash.Space], space);
            return space;
        }

        var created = new KeyDirectory(_epochs) { Usage = Usage, Live = Live, HoldsHiddenKeys = true, HoldsSystemKeys = hash.IsSystem };
        return hash.IsSystem ? _system = created : hash.IsMarker ? _markers = created : _pages = created;
    }

    private static ExpiryTime TimeOf(in KeyHash hash, long expiresAt) => new(expiresAt, (uint)hash.Low);
}
