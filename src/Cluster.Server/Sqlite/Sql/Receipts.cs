using System.IO.Compression;
using Cluster.Shards.Batches;

namespace Cluster.Server.Sqlite.Sql;

/// <param name="Reply">Empty if the call may still run, has failed, or has a large reply.</param>
internal readonly record struct Receipt(Guid Call, ReadOnlyMemory<byte> Reply);

/// <summary>
/// The calls whose commits are on their way to the log. Each sync names them in its note, so their outcomes survive the writer.
/// Thread-safe. Invariants:
///   I1 a sync that holds a commit of a call names that call;
///   I2 a sync has the reply of a call only if the log then holds all that the call has written or read.
/// </summary>
internal sealed class Receipts
{
    private const byte Version = 1;
    private const int ReplyBytesMax = 8 << 10, NoteBytesMax = 256 << 10, IdBytes = 16;

    /// <summary>Up to this size, setting up the encoder costs more than it saves.</summary>
    private const int PlainBytesMax = 1024;

    /// <summary>Null while the call runs.</summary>
    private readonly Dictionary<Guid, ReadOnlyMemory<byte>?> _calls = [];

    /// <summary>Call before its first commit.</summary>
    public void Begin(Guid call)
    {
        lock (_calls) _calls[call] = default;
    }

    public void Finish(Guid call, ReadOnlyMemory<byte> reply)
    {
        lock (_calls)
        {
            if (_calls.TryGetValue(call, out var known) && known is null) _calls[call] = reply.Length <= ReplyBytesMax ? reply : new();
        }
    }

    /// <summary>I1: call once a capture has chosen its last commit.</summary>
    public Guid[] Begun()
    {
        lock (_calls) return [.. _calls.Keys];
    }

    /// <summary>I2: call before a capture.</summary>
    public Receipt[] Finished()
    {
        lock (_calls) return [.. _calls.Where(call => call.Value is not null).Select(call => new Receipt(call.Key, call.Value!.Value))];
    }

    /// <summary>Call when that capture is in the log.</summary>
    public void Forget(Receipt[] finished)
    {
        lock (_calls)
            foreach (var receipt in finished) _calls.Remove(receipt.Call);
    }

    /// <summary>The note of a sync (docs/formats/page-log.md). Null without calls.</summary>
    public static byte[]? WriteNote(Guid[] begun, Receipt[] finished)
    {
        if (begun is [] && finished is []) return null;
        using var rows = new MemoryStream();
        using var to = new BinaryWriter(rows);
        foreach (var (call, reply) in finished.UnionBy(begun.Select(call => new Receipt(call, default)), receipt => receipt.Call))
        {
            var kept = rows.Length < NoteBytesMax ? reply.Span : [];
            to.Write(call.ToByteArray(bigEndian: true));
            to.Write((ushort)kept.Length);
            to.Write(kept);
        }

        if (rows.Length <= PlainBytesMax) return PlainNote(rows.GetBuffer().AsSpan(0, (int)rows.Length));
        byte[] packed = new byte[BrotliEncoder.GetMaxCompressedLength((int)rows.Length)];
        return BrotliEncoder.TryCompress(rows.GetBuffer().AsSpan(0, (int)rows.Length), packed, out int length, quality: 1, window: 16)
            ? [Version, .. packed.AsSpan(0, length)]
            : throw new IOException("the receipts cannot be compressed");
    }

    /// <summary>Null if the note does not name the call. One of a later version may name any.</summary>
    public static Receipt? Find(byte[] note, Guid call) => note is [Version, ..]
        ? Read(note).Cast<Receipt?>().FirstOrDefault(receipt => receipt!.Value.Call == call)
        : new Receipt(call, default);

    /// <summary>None for a note of a later version.</summary>
    public static IEnumerable<Receipt> Read(byte[] note)
    {
        if (note is not [Version, ..]) yield break;
        using var from = new BinaryReader(new BrotliStream(new MemoryStream(note, 1, note.Length - 1), CompressionMode.Decompress));
        while (from.ReadBytes(IdBytes) is [_, ..] id)
            yield return new Receipt(new Guid(id, bigEndian: true), from.ReadBytes(from.ReadUInt16()));
    }

    /// <summary>A Brotli stream of one uncompressed block and an empty last one, so every release reads it.</summary>
    private static byte[] PlainNote(ReadOnlySpan<byte> rows)
    {
        // Four zero bits choose a window of 64 KiB, and a block that is not the last and has a length of 16 bits.
        const int lengthShift = 4, isUncompressed = 1 << 20;
        const byte emptyLastBlock = 0b11;
        int header = ((rows.Length - 1) << lengthShift) | isUncompressed;
        return [Version, (byte)header, (byte)(header >> 8), (byte)(header >> 16), .. rows, emptyLastBlock];
    }
}
