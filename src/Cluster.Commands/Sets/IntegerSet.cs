using System.Runtime.InteropServices;
using Cluster.Commands.Collections;

namespace Cluster.Commands.Sets;

/// <summary>Redis keeps a small set of integers in ascending order, and applications rely on it. Here it is sorted when read.</summary>
internal static class IntegerSet
{
    private const int CountMax = 512;

    /// <summary>Gives the members in a rented buffer. Returns false unless the collection is such a set.</summary>
    public static bool TrySort(Keyspace keys, Collection set, out Span<long> members)
    {
        members = default;
        if (set.Type != KeyType.Set || set.Table.Count > CountMax) return false;
        members = MemoryMarshal.Cast<byte, long>(keys.RentBuffer().Reserve((int)set.Table.Count * sizeof(long)));
        int count = 0;
        foreach (var entry in set.Table)
            if (!StrictInteger.TryParse(entry.Key, out members[count++])) return false;
        members.Sort();
        return true;
    }
}
