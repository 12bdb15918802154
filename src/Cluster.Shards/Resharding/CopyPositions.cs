using System.Buffers.Binary;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Shards.Resharding;

/// <summary>
/// Where the next attempt of a move replays each parent's log from (docs/formats/move.md). It is a system key of the first child.
/// M35: whatever key or page a child has is as in its parent, unless a record after these positions changes it.
/// </summary>
internal static class CopyPositions
{
    private static readonly byte[] KeyBytes = [.. MoveMark.Key, .. "/copied"u8];

    public static ReadOnlySpan<byte> Key => KeyBytes;

    /// <summary>
    /// Changes whenever a shard may have gone on without committed records, which breaks M35. A roll call gives the other replicas new
    /// incarnations. A sole voter continues by itself, and only its term shows that it has restarted.
    /// </summary>
    public static long HistoryOf(Configuration configuration, Term term) =>
        configuration.Voters.Length == 1 ? -term.Value : configuration.LastIncarnation;

    public static long Combine(IEnumerable<long> histories) =>
        histories.Aggregate(0L, static (all, one) => unchecked((all * 0x100000001B3) + one));

    /// <param name="lsns">In the order of the parents, and then the combined history.</param>
    public static byte[] ValueOf(long[] lsns)
    {
        var value = new byte[lsns.Length * sizeof(long)];
        for (int i = 0; i < lsns.Length; i++) BinaryPrimitives.WriteInt64LittleEndian(value.AsSpan(i * sizeof(long)), lsns[i]);
        return value;
    }

    /// <summary>Takes the body of a reply to <see cref="MoveStep.ReadPositions"/>. Null if it has none.</summary>
    public static long[]? In(ReadOnlySpan<byte> group)
    {
        if (!KeyOperationView.TryParse(group[sizeof(int)..], out var put)) return null;
        var lsns = new long[put.Value.Length / sizeof(long)];
        for (int i = 0; i < lsns.Length; i++) lsns[i] = BinaryPrimitives.ReadInt64LittleEndian(put.Value[(i * sizeof(long))..]);
        return lsns;
    }
}
