using Cluster.Node.Configuration;

namespace Cluster.Server.Settings;

/// <summary>The keys of cluster.sqlite.limits.</summary>
internal sealed record SqlLimits(
    TimeSpan Wait, TimeSpan Statement, TimeSpan Transaction, TimeSpan IdleTransaction, TimeSpan IdleStream,
    int ReplyBytes, long MemoryBytes, int Streams, int Databases, int ValueBytes, long ResultBytes)
{
    public static SqlLimits Default { get; } = Read(new SettingsReader(SettingsLoader.Reference, []));

    /// <summary>Of a text, blob or row.</summary>
    public int LengthMax => IsLowered ? ReplyBytes : Math.Max(ValueBytes, ReplyBytes);

    /// <summary>In 0.3.0 reply-bytes bounded all values and results. It still does for an operator who has lowered it.</summary>
    public bool IsLowered => ReplyBytes < Default.ReplyBytes;

    public static SqlLimits Read(SettingsReader reader)
    {
        const string section = "cluster.sqlite.limits.";
        return new(
            Time("wait"), Time("statement"), Time("transaction"), Time("idle-transaction"), Time("idle-stream"),
            (int)reader.Size(section + "reply-bytes", 64 << 10, 128 << 20), reader.Size(section + "memory-bytes", 64 << 20, 1L << 40),
            reader.Integer(section + "streams", 1, 10_000), reader.Integer(section + "databases", 0, 1000),
            (int)reader.Size(section + "value-bytes", 64 << 10, 128 << 20), reader.Size(section + "result-bytes", 64 << 10, 1L << 40));

        TimeSpan Time(string key) => reader.Duration(section + key, TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1));
    }

    /// <summary>A deadline on the clock of <see cref="Environment.TickCount64"/>.</summary>
    public static long After(TimeSpan time) => Environment.TickCount64 + (long)time.TotalMilliseconds;

    public static bool IsPast(long deadline) => Environment.TickCount64 >= deadline;
}
