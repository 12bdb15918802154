using System.Buffers;
using System.Buffers.Binary;
using Cluster.Storage.Keys.Operations;

namespace Cluster.Storage.Integrity.Mending;

/// <summary>One replica's bytes of a record or key operation.</summary>
/// <param name="IsVerified">A checksum vouches for them there. That only guides the choice: a repair has its own proof.</param>
internal readonly record struct Copy(Lsn Lsn, ReadOnlyMemory<byte> Bytes, bool IsVerified)
{
    private const int HeadBytes = 13;

    /// <summary>Keeps an answer within the largest message between nodes.</summary>
    private const int AnswerBytesMax = RecordFormat.RecordBytesMax + (1 << 20);

    public static Copy OfTombstone(Lsn lsn, ReadOnlySpan<byte> key, bool isVerified)
    {
        var bytes = new byte[KeyOperationWriter.Length(key.Length, 0, 0)];
        KeyOperationWriter.Write(bytes, KeyOperationKind.Delete, key, [], 0);
        return new Copy(lsn, bytes, isVerified);
    }

    /// <summary>The rolling digest before an extent's first record. Its LSN is negated, so no build takes it for a record.</summary>
    public static Copy OfStart(Extent extent)
    {
        var bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, extent.DigestBefore);
        return new Copy(new Lsn(-extent.First.Value), bytes, true);
    }

    public static IEnumerable<(Lsn First, ulong DigestBefore)> StartsIn(IEnumerable<Copy> copies) =>
        copies.Where(static copy => copy is { Lsn.Value: < 0, Bytes.Length: sizeof(ulong) })
            .Select(static copy => (new Lsn(-copy.Lsn.Value), BinaryPrimitives.ReadUInt64LittleEndian(copy.Bytes.Span)));

    public static IEnumerable<Copy> ReadAll(ReadOnlyMemory<byte> copies)
    {
        while (copies.Length >= HeadBytes)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(copies.Span[8..]);
            if (length < 0 || length > copies.Length - HeadBytes)
                throw new InvalidDataException("a copy is longer than the answer that holds it");
            var lsn = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(copies.Span));
            yield return new Copy(lsn, copies.Slice(HeadBytes, length), copies.Span[12] != 0);
            copies = copies[(HeadBytes + length)..];
        }
    }

    /// <summary>Leaves it out if the answer is full.</summary>
    public void AddTo(ArrayBufferWriter<byte> answer)
    {
        if (answer.WrittenCount + HeadBytes + Bytes.Length > AnswerBytesMax)
            return;
        var target = answer.GetSpan(HeadBytes + Bytes.Length);
        BinaryPrimitives.WriteInt64LittleEndian(target, Lsn.Value);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], Bytes.Length);
        target[12] = IsVerified ? (byte)1 : (byte)0;
        Bytes.Span.CopyTo(target[HeadBytes..]);
        answer.Advance(HeadBytes + Bytes.Length);
    }

    /// <summary>The key operations of a record, as far as they parse.</summary>
    public IEnumerable<Copy> Operations()
    {
        if (!RecordView.TryParse(Bytes.Span, out var record) || record.Kind != RecordKind.Keys)
            yield break;
        for (int at = record.PayloadOffset, length; KeyOperationView.TryParse(Bytes.Span[at..], out var operation); at += length)
            yield return this with { Bytes = Bytes.Slice(at, length = operation.Length) };
    }
}
