using System.Buffers.Binary;

namespace Cluster.Buckets.Trees;

/// <summary>A value that is too large for a cell. The cell holds its length and the first of its linked pages.</summary>
internal readonly record struct OverflowChain(int Length, int First)
{
    public static OverflowChain Of(ReadOnlySpan<byte> reference) =>
        new(BinaryPrimitives.ReadInt32LittleEndian(reference), BinaryPrimitives.ReadInt32LittleEndian(reference[4..]));

    /// <summary>Replaces the value in its own pages, and changes only those that differ. Returns the reference for the cell.</summary>
    public byte[] Overwrite(PageTransaction pages, ReadOnlySpan<byte> value)
    {
        int count = (value.Length + Page.PayloadSize - 1) / Page.PayloadSize;
        List<int> ids = [.. Pages(pages).Select(page => page.Id)];
        foreach (int id in ids.Skip(count)) pages.Free(id);
        while (ids.Count < count) ids.Add(pages.Allocate(PageType.Overflow).Id);
        byte[] scratch = Page.Uninitialized().Bytes;
        for (int i = 0; i < count; i++)
        {
            var part = value[(i * Page.PayloadSize)..Math.Min(value.Length, (i + 1) * Page.PayloadSize)];
            var (page, next) = (pages.Read(ids[i], scratch), i + 1 < count ? ids[i + 1] : 0);
            if (page.Next == next && part.SequenceEqual(page.Payload[..page.Used])) continue;
            page = pages.Write(ids[i]);
            (page.Used, page.Next) = ((ushort)part.Length, next);
            part.CopyTo(page.Payload);
            page.Payload[part.Length..].Clear();
        }

        return [.. BitConverter.GetBytes(value.Length), .. BitConverter.GetBytes(ids[0])];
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
        DocumentMemory.Admit(Length);
        byte[] value = GC.AllocateUninitializedArray<byte>(Length);
        foreach (var (index, page) in Pages(pages).Index()) page.Payload[..page.Used].CopyTo(value.AsSpan(index * Page.PayloadSize));
        return value;
    }
}
