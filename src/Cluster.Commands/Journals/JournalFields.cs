namespace Cluster.Commands.Journals;

/// <summary>The arguments of journal commands and the fields of their values. A bad argument ends its command without effects.</summary>
internal static class JournalFields
{
    /// <summary>The year 2540 in µs. A client can still put a partition's number behind it.</summary>
    private const long TimeMax = 1L << 54;

    private const long Century = 36_525 * TimeSpan.MicrosecondsPerDay;

    /// <summary>The limit moves with the clock, so a partition that was pushed to it still has room for later events.</summary>
    public static long Time(this ref CommandCall call, int index)
    {
        long time = call.Number(index, most: TimeMax);
        return time <= call.Keys.Staged.TimeOfDay + Century
            ? time
            : throw new CommandLimitException("ERR the time is more than 100 years ahead of the leader's clock");
    }

    public static long Number(this ref CommandCall call, int index, long least = 0, long most = long.MaxValue) =>
        index < call.Count && StrictInteger.TryParse(call[index], out long value) && value >= least && value <= most
            ? value
            : throw new CommandLimitException($"ERR argument {index} is missing, not an integer or out of range");

    public static void AppendSized(this ByteBuffer to, scoped ReadOnlySpan<byte> bytes)
    {
        to.AppendVarint(bytes.Length);
        to.Append(bytes);
    }

    public static ReadOnlySpan<byte> ReadSized(ReadOnlySpan<byte> from, scoped ref int offset)
    {
        int length = (int)Varint.Read(from, ref offset);
        offset += length;
        return from.Slice(offset - length, length);
    }
}
