namespace Cluster.Buckets.Bson;

/// <summary>Finds where the values of <see cref="KeyBuffer"/> end in a key of several. A truncated one ends with the key.</summary>
internal readonly ref struct KeyLengths(ReadOnlySpan<byte> key, bool isInverted, KeyVersion version)
{
    private const int WordSize = sizeof(long), RemainderSize = sizeof(short);

    private readonly ReadOnlySpan<byte> _key = key;

    public int EndOfValue(int start) => Math.Min(_key.Length, At(start) switch
    {
        KeyBuffer.NumberRank => EndOfNumber(start + 1 + WordSize),
        KeyBuffer.StringRank or KeyBuffer.BinaryRank or KeyBuffer.PatternRank or KeyBuffer.CodeRank => EndOfText(start + 1),
        KeyBuffer.DocumentRank or KeyBuffer.ArrayRank => EndOfContainer(start + 1),
        KeyBuffer.ObjectIdRank => start + 1 + 12,
        KeyBuffer.BooleanRank => start + 1 + 1,
        KeyBuffer.DateRank or KeyBuffer.TimestampRank => start + 1 + WordSize,
        _ => start + 1,
    });

    /// <summary>0 beyond the end.</summary>
    private byte At(int position) => position >= _key.Length ? (byte)0 : isInverted ? (byte)~_key[position] : _key[position];

    /// <summary>Some remainders announce the digits of a decimal.</summary>
    private int EndOfNumber(int start)
    {
        int remainder = (At(start) << 8) | At(start + 1);
        int end = start + RemainderSize;
        if (version == KeyVersion.First) return remainder is 0 or ushort.MaxValue ? end + 16 : end;
        return int.IsOddInteger(remainder) ? end + 2 + 16 : end;
    }

    private int EndOfText(int start)
    {
        int end = start;
        while (end < _key.Length && (At(end) != 0 || At(end + 1) != 1)) end++;
        return end + KeyBuffer.TerminatorSize;
    }

    /// <summary>The names of a document are encoded as texts, so they count as values here.</summary>
    private int EndOfContainer(int start)
    {
        int end = start;
        while (At(end) != 0) end = EndOfValue(end);
        return end + 1;
    }
}
