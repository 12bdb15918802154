using System.Buffers.Binary;
using Cluster.Storage.Keys;

namespace Cluster.Actors.Moves;

/// <summary>
/// Where the next attempt of a move replays each parent's log from (docs/formats/move.md). It is a system key of the first child.
/// M35: whatever key or page a child has is as in its parent, unless a record after these positions changes it.
/// </summary>
internal static class CopyPositions
{
    private static readonly byte[] KeyBytes = [.. MoveMark.Key, .. "/copied"u8];

    public static ReadOnlySpan<byte> Key => KeyBytes;

    /// <param name="lsns">In the order of the parents.</param>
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
