using System.Buffers.Binary;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Records;

namespace Cluster.Commands.Collections;

/// <summary>All numbers that the pages of one collection can have. It suffices to copy or delete them.</summary>
/// <param name="Limit">Allocated pages have numbers below it. Each may have a companion with <see cref="CountsFlag"/>.</param>
/// <param name="Buckets">The buckets of the hash table are numbered from 0, with <see cref="BucketFlag"/>.</param>
internal readonly record struct PageRange(PageOwner Owner, uint Limit, uint Buckets)
{
    public const int Bytes = PageOwner.Bytes + 8;

    /// <summary>How much of a head <see cref="OfHead"/> reads.</summary>
    public const int HeadBytes = Collection.HeaderBytes + Bytes;

    internal const uint CountsFlag = PageKey.CompanionFlag;
    internal const uint BucketFlag = 1u << 31;

    /// <summary>A larger range is left to the shard's page sweep.</summary>
    private const int DeletedAtOnceMax = 256;

    public long Count => 2L * Limit + Buckets;

    /// <summary>For the head of a key whose tag says that it has pages.</summary>
    public static PageRange OfHead(ReadOnlySpan<byte> head) => Read(head[Collection.HeaderBytes..]);

    public static PageRange Read(ReadOnlySpan<byte> from) => new(
        PageOwner.Read(from),
        BinaryPrimitives.ReadUInt32LittleEndian(from[PageOwner.Bytes..]),
        BinaryPrimitives.ReadUInt32LittleEndian(from[(PageOwner.Bytes + 4)..]));

    public void Write(Span<byte> to)
    {
        Owner.Write(to);
        BinaryPrimitives.WriteUInt32LittleEndian(to[PageOwner.Bytes..], Limit);
        BinaryPrimitives.WriteUInt32LittleEndian(to[(PageOwner.Bytes + 4)..], Buckets);
    }

    /// <param name="index">From 0 to below <see cref="Count"/>. Many of the keys do not exist.</param>
    public PageKey KeyAt(long index) => new(Owner, NumberAt(index));

    /// <summary>Deletes the pages, or leaves a garbage marker if they may be many.</summary>
    public void Discard(IStagedKeys staged)
    {
        if (Count > DeletedAtOnceMax)
        {
            Span<byte> marker = stackalloc byte[Bytes];
            Write(marker);
            staged.Put(PageKey.MarkerOf(Owner).Span, marker);
            return;
        }

        for (long i = 0; i < Count; i++)
        {
            var key = KeyAt(i);
            if (staged.Find(key).Exists) staged.Delete(key);
        }
    }

    /// <summary>Copies the pages of a head to a new owner, and puts that owner into the head.</summary>
    internal static void CopyPages(Keyspace keys, Span<byte> head)
    {
        var source = OfHead(head);
        source.AdmitCopy(keys);
        var to = source with { Owner = keys.Staged.NewOwner() };
        to.Write(head[Collection.HeaderBytes..]);
        for (long i = 0; i < source.Count; i++)
        {
            keys.Spend();
            keys.Scratch.Clear();
            if (keys.Staged.TryRead(source.KeyAt(i).Span, keys.Scratch)) keys.Staged.Put(to.KeyAt(i).Span, keys.Scratch.Span);
        }
    }

    /// <summary>Refuses a copy that fits no record or no memory. The directory has the sizes, so it reads no page.</summary>
    private void AdmitCopy(Keyspace keys)
    {
        long bytes = 0;
        for (long i = 0; i < Count; i++)
        {
            if (keys.Staged.Find(KeyAt(i).Span) is not { Exists: true } page) continue;
            bytes += KeyOperationFormat.HeaderBytes(false) + PageKey.Bytes + page.Length;
            if (bytes > RecordFormat.RecordBytesMax)
                throw CommandLimitException.WritesTooMuch("copy the key in ranges, or move it with RENAME");
        }

        // The pages are staged, and then copied into the record.
        keys.Staged.UseMemory(2 * bytes);
        keys.Staged.UseMemory(-2 * bytes);
    }

    private uint NumberAt(long index) =>
        index < Limit ? (uint)index : index < 2L * Limit ? (uint)(index - Limit) | CountsFlag : (uint)(index - 2L * Limit) | BucketFlag;
}
