namespace Cluster.Buckets.Bson;

internal static class KeyOrder
{
    public static int Compare(byte[] a, byte[] b) => a.AsSpan().SequenceCompareTo(b);

    public static Comparer<byte[]> Ascending { get; } = Comparer<byte[]>.Create(Compare);

    public static Comparer<byte[]> Descending { get; } = Comparer<byte[]>.Create((a, b) => Compare(b, a));

    public static void SortDistinct(List<byte[]> keys)
    {
        if (keys.Count < 2) return;
        keys.Sort(Compare);
        int kept = 1;
        for (int i = 1; i < keys.Count; i++)
            if (Compare(keys[i], keys[kept - 1]) != 0) keys[kept++] = keys[i];
        keys.RemoveRange(kept, keys.Count - kept);
    }
}
