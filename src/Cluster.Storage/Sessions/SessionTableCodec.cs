using System.Buffers;
using System.Buffers.Binary;
using Cluster.Platform.Checksums;

namespace Cluster.Storage.Sessions;

/// <summary>A session table is corrupt or has an unknown version.</summary>
internal sealed class SessionTableFormatException(string message) : Exception(message);

/// <summary>Encodes a session table for a snapshot or manifest (docs/formats/session-table.md). The encoding is deterministic.</summary>
internal static class SessionTableCodec
{
    private const uint Magic = 0x53534C43; // "CLSS"
    private const int HeaderBytes = 36;
    private const int Version = 2;
    private const int SessionBytes = 42;
    private const int EntryBytes = 10;

    /// <summary>The size in version 1, which did not store the opening LSN.</summary>
    private const int OldSessionBytes = 34;
    private const ushort NotKept = ushort.MaxValue;

    /// <summary>The exact length that <see cref="Write"/> produces.</summary>
    public static int LengthOf(SessionTable table)
    {
        long length = HeaderBytes + sizeof(uint);
        for (SessionWindow? session = table.Oldest; session is not null; session = session.Newer)
            length += session.Bytes + (SessionBytes - SessionLimits.SessionBytes) + session.Count * (EntryBytes - SessionLimits.EntryBytes);
        return checked((int)length);
    }

    public static void Write(SessionTable table, IBufferWriter<byte> to)
    {
        uint checksum = ~0u;
        Span<byte> header = stackalloc byte[HeaderBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(header, Magic);
        BinaryPrimitives.WriteInt32LittleEndian(header[4..], Version);
        BinaryPrimitives.WriteInt32LittleEndian(header[8..], table.Count);
        BinaryPrimitives.WriteInt64LittleEndian(header[12..], table.Through.Value);
        BinaryPrimitives.WriteInt64LittleEndian(header[20..], table.LogTime);
        BinaryPrimitives.WriteInt64LittleEndian(header[28..], table.EvictedThrough);
        Put(header, to, ref checksum);
        Span<byte> one = stackalloc byte[SessionBytes];
        Span<byte> entry = stackalloc byte[EntryBytes];
        for (SessionWindow? session = table.Oldest; session is not null; session = session.Newer)
        {
            session.Id.TryWriteBytes(one, bigEndian: true, out _);
            BinaryPrimitives.WriteInt64LittleEndian(one[16..], session.LastUsed);
            BinaryPrimitives.WriteInt64LittleEndian(one[24..], session.Highest);
            BinaryPrimitives.WriteUInt16LittleEndian(one[32..], (ushort)session.Count);
            BinaryPrimitives.WriteInt64LittleEndian(one[34..], session.Opening.Value);
            Put(one, to, ref checksum);
            for (long sequence = session.Highest - session.Count + 1; sequence <= session.Highest; sequence++)
            {
                session.TryFind(sequence, out Lsn lsn, out ReadOnlySpan<byte> reply, out bool isKept);
                BinaryPrimitives.WriteInt64LittleEndian(entry, lsn.Value);
                BinaryPrimitives.WriteUInt16LittleEndian(entry[8..], isKept ? (ushort)reply.Length : NotKept);
                Put(entry, to, ref checksum);
                Put(reply, to, ref checksum);
            }
        }

        Span<byte> end = to.GetSpan(4);
        BinaryPrimitives.WriteUInt32LittleEndian(end, ~checksum);
        to.Advance(4);
    }

    public static SessionTable Read(ReadOnlySpan<byte> from)
    {
        if (from.Length < HeaderBytes + 4)
            throw new SessionTableFormatException($"session table: too short ({from.Length} bytes)");
        int version = BinaryPrimitives.ReadInt32LittleEndian(from[4..]);
        if (BinaryPrimitives.ReadUInt32LittleEndian(from) != Magic || version is not (1 or Version))
            throw new SessionTableFormatException("session table: unknown version");
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(from[^4..]);
        uint computed = Crc32C.Compute(from[..^4]);
        if (stored != computed)
            throw new SessionTableFormatException($"session table: checksum {stored:x8}, computed {computed:x8}");
        int count = BinaryPrimitives.ReadInt32LittleEndian(from[8..]);
        var table = new SessionTable();
        table.Restore(
            new Lsn(BinaryPrimitives.ReadInt64LittleEndian(from[12..])),
            BinaryPrimitives.ReadInt64LittleEndian(from[20..]),
            BinaryPrimitives.ReadInt64LittleEndian(from[28..]));
        ReadOnlySpan<byte> rest = from[HeaderBytes..^4];
        for (int i = 0; i < count; i++)
        {
            SessionWindow session = ReadSession(ref rest, table.Through, version);
            if (!table.TryRestore(session))
                throw new SessionTableFormatException($"session table: session {session.Id} or its opening LSN is listed twice");
        }

        if (!rest.IsEmpty)
            throw new SessionTableFormatException($"session table: {rest.Length} trailing bytes after the last session");
        return table;
    }

    private static SessionWindow ReadSession(ref ReadOnlySpan<byte> rest, Lsn through, int version)
    {
        ReadOnlySpan<byte> one = Take(ref rest, version == 1 ? OldSessionBytes : SessionBytes);
        var session = new SessionWindow(new Guid(one[..16], bigEndian: true))
        {
            LastUsed = BinaryPrimitives.ReadInt64LittleEndian(one[16..]),
            Opening = new Lsn(version == 1 ? 0 : BinaryPrimitives.ReadInt64LittleEndian(one[34..])),
        };
        long highest = BinaryPrimitives.ReadInt64LittleEndian(one[24..]);
        int entries = BinaryPrimitives.ReadUInt16LittleEndian(one[32..]);
        if (entries is 0 or > SessionLimits.Window || highest < entries || session.Opening.Value < 0 || session.Opening > through)
            throw new SessionTableFormatException($"session table: session {session.Id} has {entries} of {highest} sequences");
        session.Begin(highest - entries);
        session.Reserve(entries, ReplyBytesOf(rest, entries));
        for (int i = 0; i < entries; i++)
        {
            ReadOnlySpan<byte> entry = Take(ref rest, EntryBytes);
            var lsn = new Lsn(BinaryPrimitives.ReadInt64LittleEndian(entry));
            int length = BinaryPrimitives.ReadUInt16LittleEndian(entry[8..]);
            if (lsn > through || lsn.Value < 0 || (length > SessionLimits.SequenceBytesMax && length != NotKept))
                throw new SessionTableFormatException($"session table: session {session.Id} has a reply of {length} bytes at LSN {lsn}");
            session.Add(lsn, length == NotKept ? default : Take(ref rest, length), isKept: length != NotKept);
        }

        return session;
    }

    private static int ReplyBytesOf(ReadOnlySpan<byte> rest, int entries)
    {
        int bytes = 0;
        for (int i = 0; i < entries; i++)
        {
            int length = BinaryPrimitives.ReadUInt16LittleEndian(Take(ref rest, EntryBytes)[8..]);
            if (length != NotKept)
                bytes += Take(ref rest, length).Length;
        }

        return bytes;
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> rest, int length)
    {
        if (length > rest.Length)
            throw new SessionTableFormatException("session table: a session is truncated");
        ReadOnlySpan<byte> taken = rest[..length];
        rest = rest[length..];
        return taken;
    }

    private static void Put(ReadOnlySpan<byte> bytes, IBufferWriter<byte> to, ref uint checksum)
    {
        bytes.CopyTo(to.GetSpan(Math.Max(1, bytes.Length)));
        to.Advance(bytes.Length);
        checksum = Crc32C.Update(checksum, bytes);
    }
}
