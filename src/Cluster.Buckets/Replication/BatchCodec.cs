using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Cluster.Platform.Checksums;
using Cluster.Platform.Memory;
using K4os.Compression.LZ4;

namespace Cluster.Buckets.Replication;

/// <param name="BaseSequence">Null for a whole page, 0 for a delta from zeros, else the version that the delta changes.</param>
internal readonly record struct BatchPage(PageVersion Version, long? BaseSequence, ReadOnlyMemory<byte> Bytes);

internal sealed record DecodedBatch(ReplicationCursor From, ReplicationCursor To, BatchPage[] Pages);

/// <summary>The bytes of a replication batch (docs/formats/bucket-batch.md). Reading needs only the key to match.</summary>
/// <param name="copies">Whether deltas copy bytes within a page.</param>
internal sealed class BatchCodec(bool compress, bool deltas, byte[]? key, bool copies = false)
{
    private const uint Magic = 0x50524243; // "CBRP"
    private const ushort Version = 1;
    private const int PagesMax = 32768;
    private const int DeltaHeaderSize = 22;
    private const int EntrySizeMax = DeltaHeaderSize + PageDelta.SizeMax;
    private const int Lz4RatioMax = 255;

    [Flags]
    private enum Traits : ushort
    {
        Partial = 1,
        Deltas = 2,
        Compressed = 4,
        Signed = 8,
        Copies = 16,
        All = 31,
    }

    public bool UsesDeltas => deltas;

    private int SignatureSize => key is null ? 0 : HMACSHA256.HashSizeInBytes;

    private int EntrySize => deltas ? EntrySizeMax : Page.Size;

    public int PagesWithin(int bytes) => Math.Clamp((bytes - SealedBlock.Size - SignatureSize) / EntrySize, 1, PagesMax);

    /// <param name="basis">A state that the replica is known to have.</param>
    public byte[] Write(
        ReplicationCursor from, ReplicationCursor to, ReadOnlySpan<PageVersion> versions, IPageReader pages, IPageReader? basis)
    {
        var traits = (to.IsPartial ? Traits.Partial : 0) | (deltas ? Traits.Deltas : 0) | (key is null ? 0 : Traits.Signed);
        if (basis is not null && copies) traits |= Traits.Copies;
        bool isPlain = !deltas && !compress;
        byte[] batch = isPlain ? Allocate(versions.Length * Page.Size) : Pack(versions, pages, basis, ref traits);
        var body = batch.AsSpan(SealedBlock.Size..^SignatureSize);
        if (isPlain) WritePages(body, versions, pages, basis, traits);
        var part = new PageVersion(from.PartSequence, from.PartPage);
        SealedBlock.Write(batch, new Header(Magic, Version, traits, versions.Length, from.Commit, part, to.Commit, Crc32C.Compute(body)));
        if (key is not null) HMACSHA256.HashData(key, batch.AsSpan(..^SignatureSize), batch.AsSpan(^SignatureSize));
        return batch;
    }

    public DecodedBatch Read(ReadOnlyMemory<byte> batch)
    {
        var header = SealedBlock.Read<Header>(batch.Span) ?? default;
        Require(header.Magic == Magic, "it has no intact header");
        Require(header is { Version: Version, Traits: <= Traits.All }, "it has an unknown version");
        CheckSignature(batch.Span, header.Traits.HasFlag(Traits.Signed));
        var body = batch[SealedBlock.Size..^SignatureSize];
        Require(Crc32C.Compute(body.Span) == header.BodyChecksum, "it is damaged or has the wrong size");
        var from = ReplicationCursor.At(header.From, header.FromPart);
        Require(header.Count is > 0 and <= PagesMax && from.IsWellFormed && from.Sequence <= header.To.Sequence, "its header is invalid");
        if (header.Traits.HasFlag(Traits.Compressed)) body = Decompress(body.Span, header.Count);
        var pages = new BatchPage[header.Count];
        var ids = new HashSet<int>();
        var last = from.Through;
        foreach (ref var page in pages.AsSpan())
        {
            page = header.Traits.HasFlag(Traits.Deltas) ? TakeDelta(ref body) : TakePage(ref body);
            Require(page.Version.Page >= 0 && ids.Add(page.Version.Page), "a page id is invalid or repeated");
            Require(page.Version.IsAfter(last) && page.Version.Sequence <= header.To.Sequence, "a page is out of sequence");
            last = page.Version;
        }

        Require(body.IsEmpty, "it is longer than its pages");
        return new DecodedBatch(from, ReplicationCursor.At(header.To, header.Traits.HasFlag(Traits.Partial) ? last : default), pages);
    }

    private static BatchPage TakePage(ref ReadOnlyMemory<byte> body)
    {
        var bytes = Take(ref body, Page.Size);
        long sequence = BinaryPrimitives.ReadInt64LittleEndian(bytes.Span[Page.SequenceOffset..]);
        return new BatchPage(new PageVersion(sequence, BinaryPrimitives.ReadInt32LittleEndian(bytes.Span[Page.IdOffset..])), null, bytes);
    }

    private static BatchPage TakeDelta(ref ReadOnlyMemory<byte> body)
    {
        var header = MemoryMarshal.Read<DeltaHeader>(Take(ref body, DeltaHeaderSize).Span);
        return new BatchPage(header.Version, header.BaseSequence, Take(ref body, header.Length));
    }

    private static ReadOnlyMemory<byte> Take(ref ReadOnlyMemory<byte> body, int length)
    {
        Require(length <= body.Length, "it is shorter than its pages");
        var taken = body[..length];
        body = body[length..];
        return taken;
    }

    private static byte[] Decompress(ReadOnlySpan<byte> body, int pages)
    {
        long limit = Math.Min(pages * EntrySizeMax, (long)body.Length * Lz4RatioMax);
        Require(BinaryPrimitives.TryReadUInt32LittleEndian(body, out uint length) && length <= limit, "its uncompressed size is invalid");
        byte[] plain = new byte[length];
        Require(LZ4Codec.Decode(body[sizeof(int)..], plain) == length, "it cannot be decompressed");
        return plain;
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition) throw BucketException.BadBatch(problem);
    }

    private void CheckSignature(ReadOnlySpan<byte> batch, bool isSigned)
    {
        Require(isSigned == (key is not null), isSigned ? "it is signed, but the replica has no ReplicationKey" : "it is not signed");
        if (key is null) return;
        Require(
            batch.Length >= SealedBlock.Size + SignatureSize
            && CryptographicOperations.FixedTimeEquals(HMACSHA256.HashData(key, batch[..^SignatureSize]), batch[^SignatureSize..]),
            "its signature does not match the replica's ReplicationKey");
    }

    private byte[] Allocate(int bodyBytes) => GC.AllocateUninitializedArray<byte>(SealedBlock.Size + bodyBytes + SignatureSize);

    /// <summary>A batch with only its body filled in. The body's size is not known in advance, so it is built in a buffer.</summary>
    private byte[] Pack(ReadOnlySpan<PageVersion> versions, IPageReader pages, IPageReader? basis, ref Traits traits)
    {
        int capacity = versions.Length * EntrySize;
        byte[] buffer = LargeArrays.Rent(compress ? 2 * capacity : capacity);
        var body = buffer.AsSpan(0, WritePages(buffer, versions, pages, basis, traits));
        if (compress && LZ4Codec.Encode(body, buffer.AsSpan(capacity + sizeof(int), body.Length - sizeof(int))) is > 0 and var packed)
        {
            BinaryPrimitives.WriteInt32LittleEndian(buffer.AsSpan(capacity), body.Length);
            body = buffer.AsSpan(capacity, sizeof(int) + packed);
            traits |= Traits.Compressed;
        }

        byte[] batch = Allocate(body.Length);
        body.CopyTo(batch.AsSpan(SealedBlock.Size));
        LargeArrays.Return(buffer);
        return batch;
    }

    private int WritePages(Span<byte> body, ReadOnlySpan<PageVersion> versions, IPageReader pages, IPageReader? basis, Traits traits)
    {
        byte[] scratch = Page.Uninitialized().Bytes, oldScratch = Page.Uninitialized().Bytes;
        int length = 0;
        foreach (var version in versions)
        {
            var page = pages.Read(version.Page, scratch);
            if (!deltas)
            {
                page.Bytes.CopyTo(body[length..]);
                length += Page.Size;
                continue;
            }

            var old = version.Page < basis?.PageCount && page.Type != PageType.Free
                ? basis.Read(version.Page, oldScratch)
                : PageDelta.Zeros;
            var target = body[(length + DeltaHeaderSize)..];
            int size = traits.HasFlag(Traits.Copies) && (page.Type, old.Type) is (PageType.Overflow, PageType.Overflow)
                ? PageDelta.WriteWithCopies(page, old, target)
                : PageDelta.Write(page.Bytes, old.Bytes, target);
            MemoryMarshal.Write(body[length..], new DeltaHeader(version, old.Sequence, (ushort)size));
            length += DeltaHeaderSize + size;
        }

        return length;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct Header(
        uint Magic, ushort Version, Traits Traits, int Count, CommitId From, PageVersion FromPart, CommitId To, uint BodyChecksum);

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private readonly record struct DeltaHeader(PageVersion Version, long BaseSequence, ushort Length);
}
