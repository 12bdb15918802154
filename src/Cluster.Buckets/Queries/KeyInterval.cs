namespace Cluster.Buckets.Queries;

/// <summary>A set of keys. Each bound stands for all keys that begin with it, so a rank byte alone bounds a type.</summary>
internal readonly record struct KeyInterval(byte[] Low, bool IncludesLow, byte[] High, bool IncludesHigh, bool IsPoint = false)
{
    public static KeyInterval Point(byte[] key) => new(key, true, key, true, IsPoint: true);

    public static KeyInterval Prefix(byte[] prefix) => new(prefix, true, prefix, true);

    /// <summary>Negative if the key is below the interval, 0 inside, positive above.</summary>
    public int Locate(ReadOnlySpan<byte> key) =>
        Compare(key, Low) < (IncludesLow ? 0 : 1) ? -1 : Compare(key, High) > (IncludesHigh ? 0 : -1) ? 1 : 0;

    /// <summary>Cuts the bounds to what both versions of keys share.</summary>
    public KeyInterval Widen() => KeyBuffer.SharedLength(Low[0]) is { } length
        ? new(Low[..Math.Min(length, Low.Length)], true, High[..Math.Min(length, High.Length)], true)
        : this;

    /// <summary>The index keys of this interval after the keys of earlier fields. A bound that is too long widens the range.</summary>
    public KeyRange ToRange(byte[] prefix, bool descending)
    {
        if (descending)
            return new KeyInterval(KeyBuffer.Copy(High, true), IncludesHigh, KeyBuffer.Copy(Low, true), IncludesLow).ToRange(prefix, false);
        const int Max = StoredIndex.KeySizeMax;
        byte[] low = prefix.Length == 0 ? Low : [.. prefix, .. Low], high = prefix.Length == 0 ? High : [.. prefix, .. High];
        return new KeyRange(
            low.Length > Max ? low[..Max] : IncludesLow ? low : After(low),
            high.Length > Max ? After(high[..Max]) : IncludesHigh ? After(high) : high);
    }

    private static int Compare(ReadOnlySpan<byte> key, byte[] bound) => key[..Math.Min(key.Length, bound.Length)].SequenceCompareTo(bound);

    /// <summary>The first key after all that begin with the prefix. No key begins with 0xFF.</summary>
    private static byte[] After(byte[] prefix)
    {
        byte[] next = prefix[..(prefix.AsSpan().LastIndexOfAnyExcept((byte)0xFF) + 1)];
        next[^1]++;
        return next;
    }
}

/// <summary>The index keys from <paramref name="Start"/> up to, but without, <paramref name="End"/>.</summary>
internal readonly record struct KeyRange(byte[] Start, byte[] End)
{
    public static readonly KeyRange All = new([], [0xFF]);

    public KeyRange Intersect(KeyRange other) =>
        new(KeyOrder.Compare(Start, other.Start) > 0 ? Start : other.Start, KeyOrder.Compare(End, other.End) < 0 ? End : other.End);
}
