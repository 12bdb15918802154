using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;

namespace Cluster.Storage.Slots;

/// <summary>The field that follows a slot with a source or a prefix in a record and in a table.</summary>
internal static class SlotSourceCodec
{
    public static int BytesOf(ReplicationSlotKind kind, string? source) =>
        kind.HasSourceText() ? sizeof(ushort) + Encoding.UTF8.GetByteCount(source!) : 0;

    /// <summary>Moves past the field.</summary>
    public static void Write(ref Span<byte> at, ReplicationSlotKind kind, string? source)
    {
        if (!kind.HasSourceText()) return;
        int length = Encoding.UTF8.GetBytes(source!, at[sizeof(ushort)..]);
        BinaryPrimitives.WriteUInt16LittleEndian(at, (ushort)length);
        at = at[(sizeof(ushort) + length)..];
    }

    /// <summary>Moves past the field. Null for a kind that has none.</summary>
    public static string? Read(ref ReadOnlySpan<byte> rest, ReplicationSlotKind kind)
    {
        if (!kind.HasSourceText()) return null;
        if (!BinaryPrimitives.TryReadUInt16LittleEndian(rest, out ushort length) || length is 0 or > ReplicationSlot.SourceBytesMax
            || length > rest.Length - sizeof(ushort) || !Utf8.IsValid(rest.Slice(sizeof(ushort), length)))
            throw new ReplicationSlotFormatException("the source of a slot is truncated or invalid");
        string source = Encoding.UTF8.GetString(rest.Slice(sizeof(ushort), length));
        rest = rest[(sizeof(ushort) + length)..];
        return source;
    }
}
