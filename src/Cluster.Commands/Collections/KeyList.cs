using System.Numerics;

namespace Cluster.Commands.Collections;

/// <summary>
/// Distinct keys in the order of their addition, each found by its hash code. Unlike a dictionary, it is cleared in time that grows with
/// its keys and not with its capacity. A short command after a long one therefore stays short.
/// </summary>
internal sealed class KeyList<TKey> where TKey : struct, IEquatable<TKey>
{
    /// <summary>So few keys are compared one by one, and have no slots.</summary>
    private const int ScannedMax = 8;

    private TKey[] _keys = new TKey[ScannedMax];

    /// <summary>Open addressing, at most half full. A slot holds a key's index plus one, or 0.</summary>
    private int[] _slots = [];

    private int _shift;

    public int Count { get; private set; }

    public int Capacity => _keys.Length;

    public ReadOnlySpan<TKey> Keys => _keys.AsSpan(0, Count);

    /// <summary>Returns -1 if the key is missing.</summary>
    public int IndexOf(in TKey key)
    {
        var keys = Keys;
        if (keys.Length <= ScannedMax)
        {
            int index = keys.Length - 1;
            while (index >= 0 && !keys[index].Equals(key)) index--;
            return index;
        }

        for (int slot = HomeOf(key); ; slot = Next(slot))
        {
            int index = _slots[slot] - 1;
            if (index < 0 || keys[index].Equals(key)) return index;
        }
    }

    /// <summary>The key must be missing.</summary>
    public void Add(in TKey key)
    {
        int unplaced = Count == ScannedMax ? 0 : Count;
        if (Count == _keys.Length)
        {
            var (keys, slots) = (new TKey[2 * Count], new int[4 * Count]);
            _keys.CopyTo(keys, 0);
            (_keys, _slots, _shift, unplaced) = (keys, slots, BitOperations.LeadingZeroCount((uint)slots.Length - 1), 0);
        }

        _keys[Count++] = key;
        for (; Count > ScannedMax && unplaced < Count; unplaced++)
        {
            int slot = HomeOf(_keys[unplaced]);
            while (_slots[slot] != 0) slot = Next(slot);
            _slots[slot] = unplaced + 1;
        }
    }

    public void Clear()
    {
        if (Count > _slots.Length / 64 && Count > ScannedMax) _slots.AsSpan().Clear();
        else if (Count > ScannedMax) ClearRuns();
        Count = 0;
    }

    /// <summary>A key lies in the run of taken slots that begins at its home, and each run is cleared to its end.</summary>
    private void ClearRuns()
    {
        foreach (ref readonly var key in Keys)
            for (int slot = HomeOf(key); _slots[slot] != 0; slot = Next(slot)) _slots[slot] = 0;
    }

    private int HomeOf(TKey key) => (int)(((uint)key.GetHashCode() * 0x9e3779b9) >> _shift);

    private int Next(int slot) => (slot + 1) & (_slots.Length - 1);
}
