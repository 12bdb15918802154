using System.Buffers.Binary;
using System.Text;
using Cluster.Platform.Checksums;
using Cluster.Storage.Errors;

namespace Cluster.Persistence.Log;

/// <summary>The values are on disk: append only.</summary>
internal enum PersistenceRecordType : byte
{
    /// <summary>An atomic write.</summary>
    Write = 1,

    /// <summary>An entry rewritten by compaction, so that its earlier record can be released.</summary>
    Copy = 2,

    /// <summary>The highest sequence number ever used, and the number up to which all entries are deleted.</summary>
    Floor = 3,

    /// <summary>Deletes individual entries.</summary>
    Removal = 4,
}

/// <summary>The layout of docs/formats/persistence.md. All fields are little-endian.</summary>
internal static class EntryFormat
{
    /// <summary>Length and checksum before an entry's body.</summary>
    public const int EntryHeaderBytes = 8;

    /// <summary>Type, reserved bytes, number of entries, length of the persistence id.</summary>
    private const int HeadBytes = 12;

    private const int BodyFixedBytes = 8 + 8 + 4 + (4 * 4);

    public static int HeadLength(string persistenceId) => HeadBytes + Encoding.UTF8.GetByteCount(persistenceId);

    public static long EntryLength(EntryContent entry) =>
        EntryHeaderBytes + BodyFixedBytes + Utf8(entry.Writer) + Utf8(entry.Manifest) + Utf8(entry.PayloadManifest) + entry.Payload.Length
        + entry.Tags.Sum(static tag => 4L + Utf8(tag));

    /// <summary>Length of the record's payload; may be more than a record can hold.</summary>
    public static long WriteLength(EntryBatch batch)
    {
        long length = HeadLength(batch.PersistenceId);
        foreach (EntryContent entry in batch.Entries) length += EntryLength(entry);
        return length;
    }

    /// <summary>Writes the header and returns the rest of the span.</summary>
    public static Span<byte> WriteHead(Span<byte> target, PersistenceRecordType type, int count, string persistenceId)
    {
        BinaryPrimitives.WriteInt32LittleEndian(target, (int)type);
        BinaryPrimitives.WriteInt32LittleEndian(target[4..], count);
        int length = Encoding.UTF8.GetBytes(persistenceId, target[HeadBytes..]);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], length);
        return target[(HeadBytes + length)..];
    }

    /// <summary>Writes an entry; returns its length.</summary>
    public static int WriteEntry(Span<byte> target, EntryContent entry)
    {
        Span<byte> body = target[EntryHeaderBytes..];
        BinaryPrimitives.WriteInt64LittleEndian(body, entry.SequenceNr);
        BinaryPrimitives.WriteInt64LittleEndian(body[8..], entry.Ticks);
        BinaryPrimitives.WriteInt32LittleEndian(body[16..], entry.Serializer);
        int at = 20;
        at += WriteText(body[at..], entry.Writer);
        at += WriteText(body[at..], entry.Manifest);
        at += WriteText(body[at..], entry.PayloadManifest);
        BinaryPrimitives.WriteInt32LittleEndian(body[at..], entry.Payload.Length);
        entry.Payload.Span.CopyTo(body[(at + 4)..]);
        at += 4 + entry.Payload.Length;
        foreach (string tag in entry.Tags) at += WriteText(body[at..], tag);
        BinaryPrimitives.WriteInt32LittleEndian(target, at);
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], Crc32C.Compute(body[..at]));
        return EntryHeaderBytes + at;
    }

    /// <summary>Whether the bytes are exactly one entry with a valid checksum.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> entry) =>
        entry.Length >= EntryHeaderBytes + BodyFixedBytes
        && BinaryPrimitives.ReadInt32LittleEndian(entry) == entry.Length - EntryHeaderBytes
        && BinaryPrimitives.ReadUInt32LittleEndian(entry[4..]) == Crc32C.Compute(entry[EntryHeaderBytes..]);

    /// <summary>Reads an entry that passed <see cref="IsWhole"/>. The payload is a slice of the given bytes.</summary>
    public static EntryContent ReadEntry(ReadOnlyMemory<byte> entry)
    {
        ReadOnlySpan<byte> body = entry.Span[EntryHeaderBytes..];
        ReadOnlyMemory<byte> rest = entry[(EntryHeaderBytes + 20)..];
        EntryContent content = new(
            BinaryPrimitives.ReadInt64LittleEndian(body),
            BinaryPrimitives.ReadInt64LittleEndian(body[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(body[16..]),
            Text(), Text(), Text(), Bytes());
        if (rest.IsEmpty) return content;
        List<string> tags = [];
        while (!rest.IsEmpty) tags.Add(Text());
        return content with { Tags = tags };

        string Text() => Encoding.UTF8.GetString(Bytes().Span);

        ReadOnlyMemory<byte> Bytes()
        {
            if (!BinaryPrimitives.TryReadInt32LittleEndian(rest.Span, out int length) || length < 0 || length > rest.Length - 4)
                throw new InvalidDataException("A persistence log entry has an invalid length field.");
            ReadOnlyMemory<byte> bytes = rest.Slice(4, length);
            rest = rest[(4 + length)..];
            return bytes;
        }
    }

    public static InvalidRecordException Malformed(in RecordView record, string reason) => new(record.Lsn,
        $"not a valid persistence record: {reason}");

    private static int Utf8(string text) => Encoding.UTF8.GetByteCount(text);

    private static int WriteText(Span<byte> target, string text)
    {
        int length = Encoding.UTF8.GetBytes(text, target[4..]);
        BinaryPrimitives.WriteInt32LittleEndian(target, length);
        return 4 + length;
    }
}
