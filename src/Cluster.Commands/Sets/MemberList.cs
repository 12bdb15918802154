using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.InteropServices;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Sets;

/// <summary>
/// Gathers the members of a result as the entries of its table, which then gets them all at once. A table that grows member by member
/// splits each bucket many times, and misses the processor's cache at every step.
/// </summary>
internal sealed class MemberList(Keyspace keys, Collection result)
{
    private readonly ByteBuffer _entries = keys.RentBuffer();

    /// <summary>Open addressing. A slot holds a member's hash above its entry's offset plus one, or 0.</summary>
    private readonly ByteBuffer _index = keys.RentBuffer();

    private int _indexed;

    private Span<long> Slots => MemoryMarshal.Cast<byte, long>(_index.Span);

    /// <summary>For a member that it does not have. A plain set ignores the score.</summary>
    public void Add(ReadOnlySpan<byte> member, double score)
    {
        Span<byte> value = stackalloc byte[sizeof(double)];
        BinaryPrimitives.WriteDoubleLittleEndian(value, score);
        _entries.Append(Entry.Encode(keys, result.Pages, member, result.Type == KeyType.Set ? default : value));
    }

    /// <summary>Prepares <see cref="FindOrAdd"/> for that many members in all. At most three quarters of the slots are taken.</summary>
    public void MakeRoom(long members)
    {
        if (4 * members <= 3L * Slots.Length) return;
        long slots = (long)BitOperations.RoundUpToPowerOf2((ulong)(members + members / 3 + 8));
        keys.NoteEntry((slots - Slots.Length) * sizeof(long));
        long[] old = Slots.ToArray();
        _index.Clear();
        _index.Reserve((int)slots * sizeof(long)).Clear();
        var index = Slots;
        foreach (long slot in old)
        {
            if (slot == 0) continue;
            int at = (int)(slot >> 32) & (index.Length - 1);
            while (index[at] != 0) at = (at + 1) & (index.Length - 1);
            index[at] = slot;
        }
    }

    /// <summary>Returns true if the member is new. Otherwise the caller may change its stored score.</summary>
    public bool FindOrAdd(ReadOnlySpan<byte> member, double score, out Span<byte> stored)
    {
        MakeRoom(_indexed + 1);
        var code = default(HashCode);
        code.AddBytes(member);
        int hash = code.ToHashCode();
        var index = Slots;
        int at = hash & (index.Length - 1);
        for (; index[at] != 0; at = (at + 1) & (index.Length - 1))
        {
            if ((int)(index[at] >> 32) != hash) continue;
            var entry = new Entry(result.Pages, _entries.Span, (int)index[at] - 1);
            if (!entry.Key.SequenceEqual(member)) continue;
            stored = _entries.Span[(entry.End - entry.ValueLength)..entry.End];
            return false;
        }

        index[at] = ((long)hash << 32) + _entries.Length + 1;
        _indexed++;
        Add(member, score);
        stored = default;
        return true;
    }

    public void FillTable()
    {
        if (!result.Table.TryFill(_entries.Span)) throw new InvalidDataException("a set has a member twice");
    }
}
