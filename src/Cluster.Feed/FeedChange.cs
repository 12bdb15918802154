using System.Globalization;
using System.Text;

namespace Cluster.Feed;

/// <summary>One change of one key. An operation with the name of a Redis command has that command's arguments and effect.</summary>
public sealed class FeedChange
{
    /// <summary>In lower case, such as "set", "hset" or "lpop".</summary>
    public required string Operation { get; init; }

    public int Database { get; init; }

    /// <summary>Empty for an operation on a database or a function library.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>Without the key. Numbers are decimal text.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Arguments { get; init; } = [];

    /// <summary>When the write was made. Null in the initial copy.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The next change belongs to the same atomic write.</summary>
    public bool HasMore { get; init; }

    /// <summary>Whether this is a "flush" that deletes that key of its database. Each shard flushes its own keys.</summary>
    public bool Flushes(ReadOnlySpan<byte> key) => Operation == "flush" && HashSlotOf(key) is var slot
        && slot >= int.Parse(Arguments[0].Span, CultureInfo.InvariantCulture)
        && slot <= int.Parse(Arguments[1].Span, CultureInfo.InvariantCulture);

    /// <summary>The operation, the key and the arguments, read as UTF-8.</summary>
    public override string ToString() =>
        string.Join(' ', Arguments.Prepend(Key).Select(static word => Encoding.UTF8.GetString(word.Span)).Prepend(Operation));

    /// <summary>As CLUSTER KEYSLOT.</summary>
    private static int HashSlotOf(ReadOnlySpan<byte> key)
    {
        int open = key.IndexOf((byte)'{') + 1;
        if (open > 0 && key[open..].IndexOf((byte)'}') is > 0 and var length) key = key.Slice(open, length);
        int crc = 0;
        foreach (byte next in key)
        {
            crc ^= next << 8;
            for (int bit = 0; bit < 8; bit++) crc = (crc << 1) ^ ((crc & 0x8000) == 0 ? 0 : 0x11021);
        }

        return crc % 16384;
    }
}
