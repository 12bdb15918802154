using System.Buffers.Binary;
using Cluster.Buckets;

namespace Cluster.Storage.Buckets;

/// <summary>A value that is too large for a cell. The cell holds its length and the first of its linked pages.</summary>
internal readonly record struct OverflowChain(int Length, int First)
{
    public static OverflowChain Of(ReadOnlySpan<byte> reference) =>
        new(BinaryPrimitives.ReadInt32LittleEndian(reference), BinaryPrimitives.ReadInt32LittleEndian(reference[4..]));

    /// <summary>Returns the reference for the cell.</summary>
    public static byte[] Write(PageTransaction pages, ReadOnlySpan<byte> value)
    {
        var page = pages.Allocate(PageType.Overflow);
        byte[] reference = [.. BitConverter.GetBytes(value.Length), .. BitConverter.GetBytes(page.Id)];
        while (true)
        {
            page.Used = (ushort)Math.Min(value.Length, Page.PayloadSize);
            value[..page.Used].CopyTo(page.Payload);
            value = value[page.Used..];
            if (value.IsEmpty) return reference;
            var next = pages.Allocate(PageType.Overflow);
            page.Next = next.Id;
            page = next;
        }
    }

    public IEnumerable<Page> Pages(IPageReader pages)
    {
        byte[] scratch = Page.Uninitialized().Bytes;
        for (int left = Length, id = First; left > 0; left -= Page.PayloadSize)
        {
            var page = pages.Read(id, scratch);
            if (page.Type != PageType.Overflow || page.Used != Math.Min(left, Page.PayloadSize))
                throw BucketException.Corrupt($"page {id} does not continue the value that begins in page {First}");
            id = page.Next;
            yield return page;
        }
    }

    public byte[] Read(IPageReader pages)
    {
        if ((uint)Length / Page.Size > pages.PageCount) throw BucketException.Corrupt($"the value in page {First} exceeds the bucket");
        byte[] value = GC.AllocateUninitializedArray<byte>(Length);
        foreach (var (index, page) in Pages(pages).Index()) page.Payload[..page.Used].CopyTo(value.AsSpan(index * Page.PayloadSize));
        return value;
    }
}
