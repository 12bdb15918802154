namespace Cluster.Storage.Keys.Usage;

/// <summary>How a key has been used, in the terms of Redis.</summary>
/// <param name="Frequency">From 0 to 255. It grows ever more slowly with the accesses, and falls by one each minute.</param>
internal readonly record struct KeyHeat(long IdleSeconds, int Frequency)
{
    /// <summary>Above 0, so that a new key has time to be read before it is evicted.</summary>
    public const int FirstFrequency = 5;

    public static KeyHeat New => new(0, FirstFrequency);
}

/// <summary>
/// Makes and reads the marks of directory entries: 24 bits for the second of the last access, and 8 for the frequency. They are neither
/// stored nor replicated. An idle time starts again after 194 days. Any thread, unless a member says otherwise.
/// </summary>
internal sealed class AccessClock
{
    public const int LogFactor = 10;

    private const long SecondsMask = (1 << 24) - 1;

    /// <summary>A whole minute from which the longest idle time can be subtracted.</summary>
    private const long FirstSecond = 60L << 24;

    private long _second = FirstSecond;
    private long _startedAt = long.MinValue;
    private ulong _random;

    /// <summary>Monotonic µs. Keys that were loaded count as used at the first call.</summary>
    public void AdvanceTo(long now)
    {
        if (Volatile.Read(ref _startedAt) == long.MinValue)
            Interlocked.CompareExchange(ref _startedAt, now, long.MinValue);
        long seen = Volatile.Read(ref _second), second = FirstSecond + (now - _startedAt) / 1_000_000;
        if (second > seen)
            Interlocked.CompareExchange(ref _second, second, seen);
    }

    public uint MarkOf(KeyHeat heat) => (uint)((_second - Math.Min(heat.IdleSeconds, SecondsMask / 2)) << 8) | (byte)heat.Frequency;

    public KeyHeat HeatOf(uint mark)
    {
        long now = _second, idle = (now - (mark >> 8)) & SecondsMask;
        return new KeyHeat(idle, (int)Math.Max(0, (byte)mark - (now / 60 - (now - idle) / 60)));
    }

    /// <summary>For the directory's writer.</summary>
    public uint Touched(uint mark) => Touched(mark, ref _random);

    public uint Touched(uint mark, ref ulong random)
    {
        var frequency = HeatOf(mark).Frequency;
        random = random * 6364136223846793005 + 1442695040888963407;
        var odds = (ulong)(Math.Max(0, frequency - KeyHeat.FirstFrequency) * LogFactor + 1);
        var rises = frequency < byte.MaxValue && (random >> 32) * odds <= uint.MaxValue;
        return MarkOf(new KeyHeat(0, rises ? frequency + 1 : frequency));
    }
}
