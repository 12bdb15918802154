using System.Buffers;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Pages;

/// <summary>What a key's hash says about where its copy lies.</summary>
/// <param name="Place">Chooses the ring.</param>
/// <param name="Bits">Choose the set within the ring, and the tag within the set.</param>
internal readonly record struct CacheAddress(uint Store, int Place, uint Bits);

/// <summary>
/// A part of a <see cref="CollectionCache"/>: copies that are written round a ring, where each displaces the oldest, and their index. An
/// old copy that was used during its round stays for another. A new value of a key overwrites its copy if it fits.
/// The index has sets of eight slots; a slot holds bits of the hash and an offset. Callers hold the ring's lock.
/// </summary>
/// <remarks>
/// Invariants:
/// I1 Copies lie back to back from 0 to _next, and from _oldest to _end.
/// I2 A slot is 0 or points to the start of one of those copies, whose header names that slot and a place from First to End.
/// </remarks>
internal sealed unsafe class CacheRing
{
    /// <summary>Small enough that threads rarely want the same ring, and that a split holds its lock for about a millisecond.</summary>
    public const int BytesMax = UnitBytes << OffsetBits;

    private const int LineBytes = 64;
    private const int SlotsPerSet = 8;
    private const int UnitBytes = 16;

    /// <summary>A full set displaces a copy that may be in use. With two or more slots for each usual copy, few sets are full.</summary>
    private const int BytesPerSlot = 64;

    /// <summary>A miss may wait for the disk, so a full ring is split once misses have asked for this part of it.</summary>
    private const int BytesPerMissedByte = 8;

    /// <summary>Bounds the work of one new copy in a ring that is full of used ones.</summary>
    private const int KeptPerCopyMax = 16;

    /// <summary>The processor follows a longer copy by itself.</summary>
    private const int PrefetchBytesMax = 4 * LineBytes;

    private const int OffsetBits = 17;
    private const uint OffsetMask = (1u << OffsetBits) - 1;
    private const uint TagMask = ~OffsetMask;

    private readonly int _bytes;
    private readonly byte* _memory;
    private readonly uint* _slots;
    private readonly uint _setMask;
    private void* _block;

    /// <summary>It lasts as long as this object, so hints may read it without the lock.</summary>
    private readonly void* _index;
    private SpinLock _gate = new(enableThreadOwnerTracking: false);
    private int _next;
    private int _oldest;
    private int _end;
    private long _missedBytes;
    private uint _displaced;

    /// <param name="bytes">A power of two. The index takes another 16th. Memory is touched only as it fills.</param>
    public CacheRing(int bytes, int first, int end)
    {
        _block = NativeMemory.AllocZeroed((nuint)(bytes + LineBytes));
        _index = NativeMemory.AllocZeroed((nuint)(bytes / BytesPerSlot * sizeof(uint) + LineBytes));
        _memory = LineAfter(_block);
        _slots = (uint*)LineAfter(_index);
        (_bytes, _setMask, First, End) = (bytes, (uint)(bytes / BytesPerSlot / SlotsPerSet - 1), first, end);
    }

    ~CacheRing()
    {
        NativeMemory.Free(_block);
        NativeMemory.Free(_index);
    }

    /// <summary>The key and the value follow it.</summary>
    private struct Copy
    {
        public long Generation;
        public ValueLocation Location;
        public uint Store;
        public ushort Slot;
        public ushort Place;
        public ushort KeyLength;

        /// <summary>The size in units of <see cref="UnitBytes"/>, above a bit that marks a use.</summary>
        public ushort UnitsAndUse;

        public readonly int Bytes => (UnitsAndUse >> 1) * UnitBytes;

        public bool WasUsed
        {
            readonly get => (UnitsAndUse & 1) != 0;
            set => UnitsAndUse = (ushort)((UnitsAndUse & ~1) | (value ? 1 : 0));
        }
    }

    /// <summary>The first of the places that it has.</summary>
    public int First { get; }

    /// <summary>The place after its last.</summary>
    public int End { get; private set; }

    /// <summary>The most that copies have ever taken of it. Needs no lock.</summary>
    public int TouchedBytes { get; private set; }

    public void Enter()
    {
        var isTaken = false;
        _gate.Enter(ref isTaken);
    }

    /// <summary>Leaving needs no fence, which would wait until the lines of a new copy are in the processor's cache.</summary>
    public void Exit() => _gate.Exit(useMemoryBarrier: false);

    /// <summary>Whether such a copy would displace others, and the ring has places to give away.</summary>
    public bool NeedsSplit(int copyBytes) => !HasRoom(copyBytes) && End - First > 1;

    /// <summary>Reads have missed enough for a split.</summary>
    public bool IsMissed => _missedBytes >= _bytes / BytesPerMissedByte;

    /// <summary>Like <see cref="Put"/>, unless that would displace another key's copy. Then the key has none afterwards.</summary>
    public bool TryPutBesideOthers(
        in CacheAddress address, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation)
    {
        var fits = HasRoom(key.Length + value.Length)
            || (Find(address, key) is var own && own != null && own->Bytes >= sizeof(Copy) + key.Length + value.Length);
        if (fits)
            Put(address, location, key, value, generation);
        else
            Remove(address, key);
        return fits;
    }

    /// <param name="generation">Marks the copy as the key's newest value, unless it is 0.</param>
    public bool TryRead(in CacheAddress address, ValueLocation location, ReadOnlySpan<byte> key, Span<byte> value, long generation)
    {
        var copy = Find(address, key);
        // An outdated copy is no lack of room.
        if (copy == null)
            _missedBytes += sizeof(Copy) + key.Length + value.Length;
        if (copy == null || copy->Location != location)
            return false;
        if (generation != 0)
            copy->Generation = generation;
        if (!copy->WasUsed)
            copy->WasUsed = true;
        ValueOf(copy).CopyTo(value);
        return true;
    }

    public bool TryReadNewest(in CacheAddress address, ReadOnlySpan<byte> key, long generation, IBufferWriter<byte> to)
    {
        var copy = Find(address, key);
        if (copy == null || copy->Generation != generation)
            return false;
        copy->WasUsed = true;
        var value = ValueOf(copy);
        value.CopyTo(to.GetSpan(value.Length));
        to.Advance(value.Length);
        return true;
    }

    public void Put(in CacheAddress address, ValueLocation location, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long generation)
    {
        Invariant.Check(location.ValueLength(key.Length) == value.Length, "S25: a copy holds the whole value");
        var needed = sizeof(Copy) + key.Length + value.Length;
        var copy = Find(address, key);
        if (copy == null || copy->Bytes < needed)
        {
            var wasUsed = copy != null && copy->WasUsed;
            // A value that has grown tends to grow again.
            copy = copy == null ? Add(FreeSlot(address.Bits), address.Bits, needed) : Add(copy->Slot, address.Bits, needed + needed / 4);
            copy->WasUsed = wasUsed;
            copy->Store = address.Store;
            copy->Place = (ushort)address.Place;
            copy->KeyLength = (ushort)key.Length;
            key.CopyTo(new Span<byte>(copy + 1, key.Length));
        }

        copy->Location = location;
        copy->Generation = generation;
        value.CopyTo(new Span<byte>((byte*)(copy + 1) + key.Length, value.Length));
    }

    public void Remove(in CacheAddress address, ReadOnlySpan<byte> key)
    {
        var copy = Find(address, key);
        if (copy != null)
            _slots[copy->Slot] = 0;
    }

    public void Move(in CacheAddress address, ValueLocation from, ValueLocation to)
    {
        var set = SetOf(address.Bits);
        for (var matches = Matches(set, TagOf(address.Bits)); matches != 0; matches &= matches - 1)
        {
            var copy = CopyOf(set[BitOperations.TrailingZeroCount(matches)]);
            if (copy->Store == address.Store && copy->Location == from && from.Length == to.Length)
                copy->Location = to;
        }
    }

    /// <summary>Needs no lock: a hint to the processor may name memory that was freed.</summary>
    public void PrefetchSet(uint bits) => Sse.Prefetch0(SetOf(bits));

    /// <summary>Needs no lock either. Taking it would keep the misses of a group of keys from overlapping.</summary>
    public void PrefetchCopy(uint bits, int copyBytes)
    {
        var set = SetOf(bits);
        var slot = Matches(set, TagOf(bits)) is > 0 and var matches ? set[BitOperations.TrailingZeroCount(matches)] : 0;
        GC.KeepAlive(this);
        if (slot == 0)
            return;
        var start = (byte*)CopyOf(slot);
        var end = start + Math.Min(sizeof(Copy) + copyBytes, PrefetchBytesMax);
        for (var line = start - ((nint)start & (LineBytes - 1)); line < end; line += LineBytes)
            Sse.Prefetch0(line);
    }

    /// <summary>Hands its last places and their copies to a new ring that nobody uses yet, and closes the gaps.</summary>
    public void SplitInto(CacheRing upper)
    {
        var (newerEnd, olderStart, olderEnd) = (_next, _oldest, _end);
        (_next, _oldest, _end, _missedBytes, End) = (0, 0, 0, 0, upper.First);
        Distribute(0, newerEnd, upper);
        Distribute(olderStart, olderEnd, upper);
    }

    /// <summary>Takes over the places of the next ring, whose copies are dropped and freed. Needs both locks.</summary>
    public void Absorb(CacheRing upper)
    {
        (End, upper.End) = (upper.End, upper.First);
        NativeMemory.Free(upper._block);
        upper._block = null;
    }

    private static byte* LineAfter(void* block) => (byte*)block + (-(nint)block & (LineBytes - 1));

    private static ReadOnlySpan<byte> ValueOf(Copy* copy) =>
        new((byte*)(copy + 1) + copy->KeyLength, copy->Location.ValueLength(copy->KeyLength));

    /// <summary>Never 0, which is the tag of a free slot.</summary>
    private static uint TagOf(uint bits) => (bits & TagMask) | (~TagMask + 1);

    /// <summary>A bit for each slot with that tag.</summary>
    private static uint Matches(uint* set, uint tag)
    {
        var (mask, wanted) = (Vector128.Create(TagMask), Vector128.Create(tag));
        return Vector128.Equals(Vector128.Load(set) & mask, wanted).ExtractMostSignificantBits()
            | (Vector128.Equals(Vector128.Load(set + 4) & mask, wanted).ExtractMostSignificantBits() << 4);
    }

    /// <summary>With the reserve of a value that has grown. A ring that has been round once stays full until it is split.</summary>
    private bool HasRoom(int copyBytes) => _end == 0 && _next + (sizeof(Copy) + copyBytes) * 5 / 4 + UnitBytes <= _bytes;

    private uint* SetOf(uint bits) => _slots + (bits & _setMask) * SlotsPerSet;

    private Copy* CopyOf(uint slot) => (Copy*)(_memory + (slot & OffsetMask) * UnitBytes);

    private bool IsIndexed(Copy* copy) => _slots[copy->Slot] is not 0 and var slot && CopyOf(slot) == copy;

    private Copy* Find(in CacheAddress address, ReadOnlySpan<byte> key)
    {
        var set = SetOf(address.Bits);
        for (var matches = Matches(set, TagOf(address.Bits)); matches != 0; matches &= matches - 1)
        {
            var copy = CopyOf(set[BitOperations.TrailingZeroCount(matches)]);
            if (copy->Store == address.Store && key.SequenceEqual(new ReadOnlySpan<byte>(copy + 1, copy->KeyLength)))
                return copy;
        }

        return null;
    }

    /// <summary>A full set gives up one of its slots.</summary>
    private int FreeSlot(uint bits)
    {
        var set = SetOf(bits);
        var free = Matches(set, tag: 0);
        return (int)(set - _slots) + (free != 0 ? BitOperations.TrailingZeroCount(free) : (int)(_displaced++ % SlotsPerSet));
    }

    private Copy* Add(int slot, uint bits, int needed)
    {
        needed = (needed + UnitBytes - 1) & -UnitBytes;
        _slots[slot] = 0;
        MakeRoom(needed);
        var copy = Claim(slot, TagOf(bits), needed);
        (copy->Slot, copy->UnitsAndUse) = ((ushort)slot, (ushort)((needed / UnitBytes) << 1));
        return copy;
    }

    /// <summary>Takes that many bytes at <see cref="_next"/>, and points the slot at them.</summary>
    private Copy* Claim(int slot, uint tag, int bytes)
    {
        var copy = (Copy*)(_memory + _next);
        _slots[slot] = tag | (uint)(_next / UnitBytes);
        _next += bytes;
        TouchedBytes = Math.Max(TouchedBytes, _next);
        return copy;
    }

    /// <summary>Moves an indexed copy to the end of this ring or another. All rings have the same slot for a key.</summary>
    private void MoveTo(CacheRing ring, Copy* copy)
    {
        var (slot, bytes) = (copy->Slot, copy->Bytes);
        var tag = _slots[slot] & TagMask;
        _slots[slot] = 0;
        NativeMemory.Copy(copy, ring.Claim(slot, tag, bytes), (nuint)bytes);
    }

    private void Distribute(int at, int end, CacheRing upper)
    {
        while (at < end)
        {
            var copy = (Copy*)(_memory + at);
            at += copy->Bytes;
            if (IsIndexed(copy))
                MoveTo(copy->Place < End ? this : upper, copy);
        }
    }

    /// <summary>Frees that many bytes at <see cref="_next"/>.</summary>
    private void MakeRoom(int needed)
    {
        for (var kept = 0; _next + needed > (_oldest < _end ? _oldest : _bytes);)
        {
            if (_oldest == _end)
            {
                (_end, _next, _oldest) = (_next, 0, 0);
                continue;
            }

            var copy = (Copy*)(_memory + _oldest);
            _oldest += copy->Bytes;
            if (!IsIndexed(copy))
                continue;
            if (!copy->WasUsed || kept++ >= KeptPerCopyMax)
            {
                _slots[copy->Slot] = 0;
                continue;
            }

            copy->WasUsed = false;
            MoveTo(this, copy);
        }
    }
}
