using System.Buffers.Binary;

namespace Cluster.Storage.Keys.Pages;

/// <summary>Identifies the pages of one value within a shard. It is never used again, because LSNs are not.</summary>
/// <param name="Lsn">After the log's end when the value got its first page, and at most the LSN of the record that wrote it.</param>
/// <param name="Number">Tells apart the owners of one record.</param>
internal readonly record struct PageOwner(long Lsn, uint Number)
{
    public const int Bytes = 12;

    public bool IsNone => this == default;

    public static PageOwner Read(ReadOnlySpan<byte> from) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(from), BinaryPrimitives.ReadUInt32LittleEndian(from[8..]));

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteInt64LittleEndian(to, Lsn);
        BinaryPrimitives.WriteUInt32LittleEndian(to[8..], Number);
    }

    public override string ToString() => $"{Lsn}.{Number}";
}
