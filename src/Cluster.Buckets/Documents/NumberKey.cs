using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Cluster.Buckets.Documents;

/// <summary>A record number or a change's sequence as a tree key.</summary>
[InlineArray(sizeof(long))]
internal struct NumberKey
{
    private byte _first;

    public NumberKey(long number) => BinaryPrimitives.WriteInt64BigEndian(this, number);

    /// <summary>Reads the number at the end of the bytes.</summary>
    public static long Read(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt64BigEndian(bytes[^sizeof(long)..]);

    public static void GoTo(TreeCursor cursor, long number)
    {
        var key = new NumberKey(number);
        if (!cursor.Find(key)) throw BucketException.Corrupt($"record {number} is missing");
    }
}
