using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Cluster.Storage.Keys.Expiry;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pending;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Lookup;

/// <summary>
/// One directory bucket in unmanaged memory: a header, one tag byte per entry, the 32-byte entries, then the expiry times in entry order.
/// Capacities are fixed; a page grows by being replaced.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Only the directory's writer changes a page.
/// I2 Capacities never change, Count never exceeds Capacity, and a rank is bounds-checked before use. A reader that races with a change
///   therefore stays inside the page.
/// I3 An entry below Count changes only while <c>Version</c> is odd. A read is valid only if the version was even and did not change.
/// I4 An append writes the entry first and Count last, and does not touch the version.
/// I5 The top bit of a tag marks an entry that expires. Its expiry time is indexed by the number of marked tags before it.
/// </remarks>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal unsafe struct KeyPage
{
    public const int HeaderBytes = 16;

    /// <summary>Hash 16, file 4, offset 4, length and flags 4, mark 4.</summary>
    public const int EntryBytes = 32;

    private const int CapacityStep = 4;
    private const byte ExpiresTag = 0x80;

    private uint _version;
    private int _count;
    private int _capacity;
    private ushort _expiryCapacity;

    /// <summary>Its distance from the start of a <see cref="PackedPages"/> block, in words. 0 if it was allocated by itself.</summary>
    private ushort _wordsIntoBlock;

    public readonly int Count => _count;

    public readonly int Capacity => _capacity;

    public readonly int ExpiryCapacity => _expiryCapacity;

    public readonly nuint Bytes => BytesFor(_capacity, _expiryCapacity);

    /// <summary>
    /// Allocates a page for <paramref name="count"/> entries and <paramref name="expiring"/> expiry times, plus some slack. From 32 entries
    /// on it is at least seven eighths full.
    /// </summary>
    public static KeyPage* Allocate(int count, int expiring)
    {
        var header = HeaderFor(count, expiring);
        var page = (KeyPage*)NativeMemory.Alloc(header.Bytes);
        *page = header;
        return page;
    }

    /// <summary>That of an empty page with room for those entries and expiry times.</summary>
    public static KeyPage HeaderFor(int count, int expiring, int wordsIntoBlock = 0) => new()
    {
        _capacity = Capacities(count),
        _expiryCapacity = checked((ushort)(expiring == 0 ? 0 : Math.Min(Capacities(count), Capacities(expiring)))),
        _wordsIntoBlock = checked((ushort)wordsIntoBlock),
    };

    /// <summary>Takes null too. Writer only.</summary>
    public static void Free(KeyPage* page)
    {
        if (page == null || page->_wordsIntoBlock == 0)
            NativeMemory.Free(page);
        else
            PackedPages.Release((long*)page - page->_wordsIntoBlock);
    }

    private static int Capacities(int count) => (count + Math.Max(0, (count - 32) / 16) + CapacityStep) / CapacityStep * CapacityStep;

    private static nuint BytesFor(int capacity, int expiryCapacity) =>
        (nuint)HeaderBytes + (nuint)capacity * (EntryBytes + 1) + (nuint)expiryCapacity * sizeof(long);

    /// <summary>The low bits of <see cref="KeyHash.Low"/> choose the bucket, so the tag comes from the other half.</summary>
    private static byte Tag(in KeyHash hash) => (byte)((hash.High >> 56) & 0x7f);

    /// <summary>Any thread, inside an epoch guard.</summary>
    public static bool TryRead(KeyPage* page, in KeyHash hash, out ValueLocation location, out long expiresAt)
    {
        for (var spin = new SpinWait(); ; spin.SpinOnce())
        {
            var version = Volatile.Read(ref page->_version);
            if ((version & 1) != 0)
                continue;
            var index = IndexOf(page, hash);
            location = index < 0 ? default : Entry(page, index)->Location;
            expiresAt = index < 0 ? 0 : ExpiresAt(page, index);
            Volatile.ReadBarrier();
            if (Volatile.Read(ref page->_version) == version)
                return index >= 0;
        }
    }

    /// <summary>
    /// Collects the locations in an interval of the scan order. An <paramref name="end"/> of 0 means unbounded. Any thread, inside an epoch
    /// guard.
    /// </summary>
    public static void Collect(KeyPage* page, ulong from, ulong end, List<ValueLocation> found)
    {
        var before = found.Count;
        for (var spin = new SpinWait(); ; spin.SpinOnce())
        {
            var version = Volatile.Read(ref page->_version);
            if ((version & 1) != 0)
                continue;
            var count = Volatile.Read(ref page->_count);
            for (var i = 0; i < count; i++)
            {
                var place = DirectoryScan.Reverse(Entry(page, i)->Low);
                if (place >= from && (end == 0 || place < end))
                    found.Add(Entry(page, i)->Location);
            }

            Volatile.ReadBarrier();
            if (Volatile.Read(ref page->_version) == version)
                return;
            found.RemoveRange(before, found.Count - before);
        }
    }

    /// <summary>Adds the entries in an interval of positions that no pending record changes. Inside an epoch guard.</summary>
    public static void CollectUnchanged(KeyPage* page, long from, long end, PendingOverlay? pending, List<ScannedKey> found)
    {
        var before = found.Count;
        for (var spin = new SpinWait(); ; spin.SpinOnce())
        {
            var version = Volatile.Read(ref page->_version);
            if ((version & 1) != 0)
                continue;
            var count = Volatile.Read(ref page->_count);
            for (var i = 0; i < count; i++)
            {
                var entry = Entry(page, i);
                var hash = new KeyHash(entry->Low, entry->High);
                var position = ScannedKey.PositionOf(hash);
                if (position >= from && position < end && pending?.TryFind(hash, out _) != true)
                    found.Add(new ScannedKey(position, entry->Location) { Hash = hash, ExpiresAt = ExpiresAt(page, i) });
            }

            Volatile.ReadBarrier();
            if (Volatile.Read(ref page->_version) == version)
                return;
            found.RemoveRange(before, found.Count - before);
        }
    }

    /// <summary>Adds the entries that expire at that time and whose hash ends in those bits. Writer only.</summary>
    public static void CollectExpiring(KeyPage* page, uint lowBits, long expiresAt, List<ExpiredKey> found)
    {
        for (int i = 0, rank = 0; i < page->_count; i++)
        {
            if ((Tags(page)[i] & ExpiresTag) == 0)
                continue;
            var entry = Entry(page, i);
            if ((uint)entry->Low == lowBits && Times(page)[rank] == expiresAt)
                found.Add(new ExpiredKey(new KeyHash(entry->Low, entry->High), entry->Location, expiresAt));
            rank++;
        }
    }

    /// <summary>The entry with this hash, or -1.</summary>
    public static int IndexOf(KeyPage* page, in KeyHash hash)
    {
        var count = Volatile.Read(ref page->_count);
        var tags = Tags(page);
        var wanted = Vector128.Create(Tag(hash));
        var mask = Vector128.Create((byte)0x7f);
        for (var start = 0; start < count; start += Vector128<byte>.Count)
        {
            // May read past the tags. That is safe: the entries follow them, and 4 entries are longer than one vector.
            var matches = Vector128.Equals(Vector128.Load(tags + start) & mask, wanted).ExtractMostSignificantBits();
            if (count - start < Vector128<byte>.Count)
                matches &= (1u << (count - start)) - 1;
            for (; matches != 0; matches &= matches - 1)
            {
                var index = start + BitOperations.TrailingZeroCount(matches);
                var entry = Entry(page, index);
                if (entry->Low == hash.Low && entry->High == hash.High)
                    return index;
            }
        }

        return -1;
    }

    /// <summary>Prefetches the entries that may match the key, or else the next free entry.</summary>
    public static void PrefetchFor(KeyPage* page, in KeyHash hash)
    {
        var count = page->_count;
        var wanted = Vector128.Create(Tag(hash));
        var mask = Vector128.Create((byte)0x7f);
        var looked = Math.Min(count, 63);
        ulong matches = 0;
        for (var start = 0; start < looked; start += Vector128<byte>.Count)
            matches |= (ulong)Vector128.Equals(Vector128.Load(Tags(page) + start) & mask, wanted).ExtractMostSignificantBits() << start;
        matches &= (1UL << looked) - 1;
        do
        {
            var entry = (byte*)Entry(page, Math.Min(count, BitOperations.TrailingZeroCount(matches)));
            Sse.Prefetch0(entry);
            Sse.Prefetch0(entry + EntryBytes - 1);
        }
        while ((matches &= matches - 1) != 0);
    }

    /// <summary>The number of entries with an expiry time. Writer only.</summary>
    public static int Expiring(KeyPage* page) => Rank(page, page->_count);

    /// <summary>See <see cref="BucketEnds"/>. Takes null too. Writer only.</summary>
    public static long End(KeyPage* page)
    {
        if (page == null)
            return 0;
        if (Expiring(page) < page->_count)
            return long.MaxValue;
        long end = 0;
        for (var i = 0; i < page->_count; i++)
            end = Math.Max(end, Times(page)[i]);
        return end;
    }

    /// <summary>When the entry expires, 0 for never.</summary>
    public static long ExpiresAt(KeyPage* page, int index)
    {
        if ((Tags(page)[index] & ExpiresTag) == 0)
            return 0;
        var rank = Rank(page, index);
        return rank < page->_expiryCapacity ? Times(page)[rank] : 0;
    }

    /// <summary>The page must have room for the entry and its expiry time.</summary>
    public static void Append(KeyPage* page, in KeyHash hash, ValueLocation location, long expiresAt, uint mark)
    {
        var index = page->_count;
        var entry = Entry(page, index);
        entry->Low = hash.Low;
        entry->High = hash.High;
        entry->Location = location;
        entry->Mark = mark;
        if (expiresAt != 0)
            Times(page)[Rank(page, index)] = expiresAt;
        Tags(page)[index] = (byte)(Tag(hash) | (expiresAt != 0 ? ExpiresTag : 0));
        Volatile.Write(ref page->_count, index + 1);
    }

    public static void SetLocation(KeyPage* page, int index, ValueLocation location)
    {
        BeginChange(page);
        Entry(page, index)->Location = location;
        EndChange(page);
    }

    /// <summary>Updates location and expiry time atomically. If the entry gains an expiry time, the page must have room for it.</summary>
    public static void Set(KeyPage* page, int index, ValueLocation location, long expiresAt)
    {
        var tag = Tags(page) + index;
        var expired = (*tag & ExpiresTag) != 0;
        var rank = expired || expiresAt != 0 ? Rank(page, index) : 0;
        var behind = expired == (expiresAt != 0) ? 0 : Expiring(page) - rank;
        var time = Times(page) + rank;
        BeginChange(page);
        Entry(page, index)->Location = location;
        if (expiresAt != 0)
        {
            if (!expired)
                Buffer.MemoryCopy(time, time + 1, behind * sizeof(long), behind * sizeof(long));
            *time = expiresAt;
            *tag |= ExpiresTag;
        }
        else if (expired)
        {
            Buffer.MemoryCopy(time + 1, time, (behind - 1) * sizeof(long), (behind - 1) * sizeof(long));
            *tag &= 0x7f;
        }

        EndChange(page);
    }

    /// <summary>Moves the last entry into the gap and reorders its expiry time to match.</summary>
    public static void RemoveAt(KeyPage* page, int index)
    {
        var last = page->_count - 1;
        var tags = Tags(page);
        var removedExpires = (tags[index] & ExpiresTag) != 0;
        var lastExpires = (tags[last] & ExpiresTag) != 0;
        BeginChange(page);
        if (index != last && (removedExpires || lastExpires))
        {
            var time = Times(page) + Rank(page, index);
            var end = Times(page) + Expiring(page);
            var lastTime = end[-1];
            if (!removedExpires)
                Buffer.MemoryCopy(time, time + 1, (end - time - 1) * sizeof(long), (end - time - 1) * sizeof(long));
            else if (!lastExpires)
                Buffer.MemoryCopy(time + 1, time, (end - time - 1) * sizeof(long), (end - time - 1) * sizeof(long));
            if (lastExpires)
                *time = lastTime;
        }

        *Entry(page, index) = *Entry(page, last);
        tags[index] = tags[last];
        page->_count = last;
        EndChange(page);
    }

    public static void CopyAll(KeyPage* from, KeyPage* to)
    {
        var count = from->_count;
        NativeMemory.Copy(Tags(from), Tags(to), (nuint)count);
        NativeMemory.Copy(Entry(from, 0), Entry(to, 0), (nuint)count * EntryBytes);
        if (from->_expiryCapacity > 0)
            NativeMemory.Copy(Times(from), Times(to), (nuint)Rank(from, count) * sizeof(long));
        to->_count = count;
    }

    public static DirectoryEntry* Entry(KeyPage* page, int index) =>
        (DirectoryEntry*)((byte*)page + HeaderBytes + page->_capacity + (long)index * EntryBytes);

    private static byte* Tags(KeyPage* page) => (byte*)page + HeaderBytes;

    private static long* Times(KeyPage* page) => (long*)Entry(page, page->_capacity);

    /// <summary>How many of the first entries expire.</summary>
    private static int Rank(KeyPage* page, int entries)
    {
        if (page->_expiryCapacity == 0)
            return 0;
        var rank = 0;
        for (var start = 0; start < entries; start += Vector128<byte>.Count)
        {
            var marks = Vector128.Load(Tags(page) + start).ExtractMostSignificantBits();
            if (entries - start < Vector128<byte>.Count)
                marks &= (1u << (entries - start)) - 1;
            rank += BitOperations.PopCount(marks);
        }

        return rank;
    }

    private static void BeginChange(KeyPage* page)
    {
        page->_version++;
        Volatile.WriteBarrier();
    }

    private static void EndChange(KeyPage* page) => Volatile.Write(ref page->_version, page->_version + 1);
}

[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal struct DirectoryEntry
{
    public ulong Low;
    public ulong High;
    public ValueLocation Location;

    /// <summary>See <see cref="AccessClock"/>. It changes without the page's version.</summary>
    public uint Mark;
}
