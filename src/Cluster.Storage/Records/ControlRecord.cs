using System.Buffers.Binary;

namespace Cluster.Storage.Records;

/// <summary>A copy of a configuration or topology record. Such records are rare and small.</summary>
internal sealed record ControlRecord(RecordKind Kind, Lsn Lsn, Term Term, long Timestamp, ReadOnlyMemory<byte> Payload)
{
    /// <summary>Shard manifests and snapshot manifests store a head of this length before the payload.</summary>
    internal const int HeadBytes = 32;

    /// <summary>Only the log and its hints have those. What a store shows or keeps in a manifest is whole.</summary>
    internal bool IsDelta => Kind == RecordKind.Topology && ByteDelta.Is(Payload.Span);

    /// <summary>
    /// This record as a whole one. A delta whose predecessor is lost stays as it is, and is reported as an unreadable topology.
    /// </summary>
    internal ControlRecord After(ControlRecord? previous) =>
        IsDelta && previous is not null && ByteDelta.Apply(previous.Payload.Span, Payload.Span) is { } whole
            ? this with { Payload = whole }
            : this;

    internal static ControlRecord Read(ReadOnlySpan<byte> head, ReadOnlySpan<byte> payload) => new(
        (RecordKind)head[0],
        new Lsn(BinaryPrimitives.ReadInt64LittleEndian(head[8..])),
        new Term(BinaryPrimitives.ReadInt64LittleEndian(head[16..])),
        BinaryPrimitives.ReadInt64LittleEndian(head[24..]),
        payload.ToArray());

    /// <summary>Writes the head and the payload into zeroed memory, and returns their length.</summary>
    internal int Write(Span<byte> target)
    {
        target[0] = (byte)Kind;
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], Payload.Length);
        BinaryPrimitives.WriteInt64LittleEndian(target[8..], Lsn.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], Timestamp);
        Payload.Span.CopyTo(target[HeadBytes..]);
        return HeadBytes + Payload.Length;
    }
}
