using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Cluster.Storage.Keys;

/// <summary>
/// A part of a <see cref="CollectionCache"/>: copies that are written round a ring, where each displaces the oldest, and their index. An
/// old copy that was used during its round stays for another. A new value of a key overwrites its copy if it fits.
/// The index has sets of eight slots; a slot holds bits of the hash and an offset.
/// </summary>
/// <remarks>
/// Invariants, under the lock:
/// I1 Copies lie back to back from 0 to _next, and from _oldest to _end.
/// I2 A slot is 0 or points to the start of one of those copies, whose header names that slot.
/// </remarks>
/// <param name="index">Zeroed, aligned to a cache line, and of the size that <see cref="IndexBytesFor"/> gives.</param>
internal sealed unsafe class CacheRing(byte* memory, uint* index, int bytesMin, int bytesMax)
{
    /// <summary>Each ring has its own lock, so that shards rarely wait for each other.</summary>
    public const int BytesMax = UnitBytes << OffsetBits;

    public const int LineBytes = 64;
    private const int SlotsPerSet = 8;
    private const int UnitBytes = 16;

    /// <summary>A full set displaces a copy that may be in use. With about three slots for each usual copy, few sets are full.</summary>
    /// <remarks>128, the least at which <see cref="Copy.Slot"/> can name every slot.</remarks>
    private const int BytesPerSlot = BytesMax / (ushort.MaxValue + 1);

    /// <summary>A miss may wait for the disk, so the ring grows well ahead of them.</summary>
    private const int CopiesPerMiss = 8;

    /// <summary>Bounds the work of one new copy in a ring that is full of used ones.</summary>
    private const int KeptPerCopyMax = 16;

    private const int OffsetBits = 19;
    private const uint OffsetMask = (1u << OffsetBits) - 1;

    private const uint TagMask = ~OffsetMask;

    private readonly uint* _slots = index;
    private readonly uint _setMask = (uint)(bytesMax / BytesPerSlot / SlotsPerSet - 1);
    private SpinLock _gate = new(enableThreadOwnerTracking: false);
    private int _limit = bytesMin;
    private int _next;
    private int _oldest;
    private int _end;
    private uint _displaced;

    /// <summary>The key and the value follow it.</summary>
    private struct Copy
    {
        public long Generation;
        public ValueLocation Location;
        public uint Store;
        public ushort Slot;
        public bool WasUsed;
        public ushort Bytes;
        public ushort KeyLength;
    }

    public static int IndexBytesFor(int bytes) => bytes / BytesPerSlot * sizeof(uint);

    /// <param name="generation">Marks the copy as the key's newest value, unless it is 0.</param>
    public bool TryRead(uint store, uint hash, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation)
    {
        using var locked = new Locked(ref _gate);
        var copy = Find(store, hash, key);
        if (copy == null || copy->Location != location)
            return false;
        if (generation != 0)
            copy->Generation = generation;
        copy->WasUsed = true;
        ValueOf(copy).CopyTo(value);
        return true;
    }

    public bool TryReadNewest(uint store, uint hash, ReadOnlySpan<byte> key, long generation, IBufferWriter<byte> to)
    {
        using var locked = new Locked(ref _gate);
        var copy = Find(store, hash, key);
        if (copy == null || copy->Generation != generation)
            return false;
        copy->WasUsed = true;
        var value = ValueOf(copy);
        value.CopyTo(to.GetSpan(value.Length));
        to.Advance(value.Length);
        return true;
    }

    public void Put(uint store, uint hash, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation)
    {
        Invariant.Check(location.ValueLength(key.Length) == value.Length, "S25: a copy holds the whole value");
        var needed = sizeof(Copy) + key.Length + value.Length;
        using var locked = new Locked(ref _gate);
        var copy = Find(store, hash, key);
        if (copy == null || copy->Bytes < needed)
        {
            var wasUsed = copy != null && copy->WasUsed;
            // A value that has grown tends to grow again.
            copy = copy == null ? Add(FreeSlot(hash), hash, needed) : Add(copy->Slot, hash, needed + needed / 4);
            copy->WasUsed = wasUsed;
            copy->Store = store;
            copy->KeyLength = (ushort)key.Length;
            key.CopyTo(new Span<byte>(copy + 1, key.Length));
        }

        copy->Location = location;
        copy->Generation = generation;
        value.CopyTo(new Span<byte>((byte*)(copy + 1) + key.Length, value.Length));
    }

    public void Remove(uint store, uint hash, ReadOnlySpan<byte> key)
    {
        using var locked = new Locked(ref _gate);
        var copy = Find(store, hash, key);
        if (copy != null)
            _slots[copy->Slot] = 0;
    }

    /// <summary>A read has not found its copy. Once the ring has been full, that earns it room for several such copies.</summary>
    public void NoteMiss(int copyBytes)
    {
        using var locked = new Locked(ref _gate);
        if (_end > 0)
            _limit = Math.Min(bytesMax, _limit + CopiesPerMiss * (sizeof(Copy) + copyBytes));
    }

    public void Move(uint store, uint hash, ValueLocation from, ValueLocation to)
    {
        var set = SetOf(hash);
        using var locked = new Locked(ref _gate);
        for (var matches = Matches(set, TagOf(hash)); matches != 0; matches &= matches - 1)
        {
            var copy = CopyOf(set[BitOperations.TrailingZeroCount(matches)]);
            if (copy->Store == store && copy->Location == from && from.Length == to.Length)
                copy->Location = to;
        }
    }

    private static ReadOnlySpan<byte> ValueOf(Copy* copy) =>
        new((byte*)(copy + 1) + copy->KeyLength, copy->Location.ValueLength(copy->KeyLength));

    /// <summary>Never 0, which is the tag of a free slot.</summary>
    private static uint TagOf(uint hash) => (hash & TagMask) | (~TagMask + 1);

    /// <summary>A bit for each slot with that tag.</summary>
    private static uint Matches(uint* set, uint tag)
    {
        var (mask, wanted) = (Vector128.Create(TagMask), Vector128.Create(tag));
        return Vector128.Equals(Vector128.Load(set) & mask, wanted).ExtractMostSignificantBits()
            | (Vector128.Equals(Vector128.Load(set + 4) & mask, wanted).ExtractMostSignificantBits() << 4);
    }

    private uint* SetOf(uint hash) => _slots + (hash & _setMask) * SlotsPerSet;

    private Copy* CopyOf(uint slot) => (Copy*)(memory + (slot & OffsetMask) * UnitBytes);

    private Copy* Find(uint store, uint hash, ReadOnlySpan<byte> key)
    {
        var set = SetOf(hash);
        for (var matches = Matches(set, TagOf(hash)); matches != 0; matches &= matches - 1)
        {
            var copy = CopyOf(set[BitOperations.TrailingZeroCount(matches)]);
            if (copy->Store == store && key.SequenceEqual(new ReadOnlySpan<byte>(copy + 1, copy->KeyLength)))
                return copy;
        }

        return null;
    }

    /// <summary>A full set gives up one of its slots.</summary>
    private int FreeSlot(uint hash)
    {
        var set = SetOf(hash);
        var free = Matches(set, tag: 0);
        return (int)(set - _slots) + (free != 0 ? BitOperations.TrailingZeroCount(free) : (int)(_displaced++ % SlotsPerSet));
    }

    private Copy* Add(int slot, uint hash, int needed)
    {
        needed = (needed + UnitBytes - 1) & -UnitBytes;
        _slots[slot] = 0;
        MakeRoom(needed);
        var copy = (Copy*)(memory + _next);
        (copy->Slot, copy->WasUsed) = ((ushort)slot, false);
        copy->Bytes = (ushort)needed;
        _slots[slot] = TagOf(hash) | (uint)(_next / UnitBytes);
        _next += needed;
        return copy;
    }

    /// <summary>Frees that many bytes at <see cref="_next"/>.</summary>
    private void MakeRoom(int needed)
    {
        for (var kept = 0; _next + needed > (_oldest < _end ? _oldest : _limit);)
        {
            if (_oldest == _end)
            {
                (_end, _next, _oldest) = (_next, 0, 0);
                continue;
            }

            var copy = (Copy*)(memory + _oldest);
            int bytes = copy->Bytes;
            _oldest += bytes;
            ref var slot = ref _slots[copy->Slot];
            if (slot == 0 || CopyOf(slot) != copy)
                continue;
            if (!copy->WasUsed || kept++ >= KeptPerCopyMax)
            {
                slot = 0;
                continue;
            }

            copy->WasUsed = false;
            NativeMemory.Copy(copy, memory + _next, (nuint)bytes);
            slot = (slot & ~OffsetMask) | (uint)(_next / UnitBytes);
            _next += bytes;
        }
    }

    /// <summary>Leaving needs no fence, which would wait until the lines of a new copy are in the processor's cache.</summary>
    private readonly ref struct Locked
    {
        private readonly ref SpinLock _gate;

        public Locked(ref SpinLock gate)
        {
            var isTaken = false;
            gate.Enter(ref isTaken);
            _gate = ref gate;
        }

        public void Dispose() => _gate.Exit(useMemoryBarrier: false);
    }
}
