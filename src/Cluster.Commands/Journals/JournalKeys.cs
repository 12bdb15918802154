using Cluster.Storage.Keys;

namespace Cluster.Commands.Journals;

/// <summary>The system keys of a journal's partitions (docs/formats/journal.md).</summary>
internal static class JournalKeys
{
    internal const byte Events = (byte)'e', All = (byte)'a', Tag = (byte)'t', Ids = (byte)'i', Snapshots = (byte)'s';
    internal const byte Part = (byte)'p', Upload = (byte)'u', Clock = (byte)'c', Lease = (byte)'l', Deletion = (byte)'d', State = (byte)'m';

    private const int NameBytesMax = 2048;

    /// <summary>Whether a system key holds events or snapshots. These count against the memory like a client's keys.</summary>
    public static bool HoldsData(ReadOnlySpan<byte> systemKey) =>
        systemKey[SystemKeys.Prefix.Length..] is [(byte)'j', (byte)'r', (byte)'/', not (Clock or Lease or Deletion or State), ..];

    /// <summary>The hash slot of the partition to which a system key belongs. Null if it is no key of a journal.</summary>
    public static int? SlotOf(ReadOnlySpan<byte> systemKey) =>
        Split(systemKey, out var partition, out _) == 0 ? null : HashSlot.Of(partition);

    /// <summary>Returns the kind, or 0 if it is no key of a journal.</summary>
    public static byte Split(ReadOnlySpan<byte> systemKey, out ReadOnlySpan<byte> partition, out ReadOnlySpan<byte> name)
    {
        partition = name = default;
        if (systemKey[SystemKeys.Prefix.Length..] is not [(byte)'j', (byte)'r', (byte)'/', var kind, _, ..]) return 0;
        int at = SystemKeys.Prefix.Length + 4;
        partition = JournalFields.ReadSized(systemKey, ref at);
        name = JournalFields.ReadSized(systemKey, ref at);
        return kind;
    }

    /// <summary>The key that changes whenever the series gets an entry.</summary>
    public static ReadOnlySpan<byte> HeadOf(ReadOnlySpan<byte> partition, ReadOnlySpan<byte> series, ByteBuffer to) =>
        Of(partition, series[0], series[1..], to);

    internal static ReadOnlySpan<byte> Of(scoped ReadOnlySpan<byte> partition, byte kind, scoped ReadOnlySpan<byte> name, ByteBuffer to)
    {
        if (Math.Max(partition.Length, name.Length) > NameBytesMax)
            throw new CommandLimitException($"ERR a name in a journal may have at most {NameBytesMax} bytes");
        to.Assign(SystemKeys.Prefix);
        to.Append("jr/"u8);
        to.Append(kind);
        to.AppendSized(partition);
        to.AppendSized(name);
        return to.Span;
    }
}
