namespace Cluster.Commands.Collections;

/// <summary>The hash table of a hash, set or sorted set as its head describes it, for a reader of the log that has no keyspace.</summary>
/// <param name="Pages">Without buckets if the entries lie in the head.</param>
/// <param name="Count">The stored entries, hidden ones included.</param>
/// <param name="Inline">The entries that lie in the head.</param>
internal sealed record StoredTable(PageRange Pages, long Count, byte[] Inline)
{
    public static readonly StoredTable Empty = new(default, 0, []);

    public static bool IsOfType(KeyType type) => type is KeyType.Hash or KeyType.Set or KeyType.SortedSet;

    public static StoredTable Of(ReadOnlySpan<byte> head, byte tag)
    {
        int at = Collection.HeaderBytes;
        PageRange pages = default;
        if (KeyTags.HasPages(tag))
        {
            pages = PageRange.OfHead(head);
            at = PageRange.HeadBytes;
            Varint.Read(head, ref at); // the allocated pages
        }

        if (Collection.HasTrash(head)) at += Varint.Skip(head[at..], numbers: 2);
        long count = Varint.Read(head, ref at);
        int bytes = (int)Varint.Read(head, ref at);
        return new StoredTable(pages, count, pages.Buckets == 0 ? head.Slice(at, bytes).ToArray() : []);
    }

    /// <summary>Each entry of a bucket, or of <see cref="Inline"/>: its key, and all its stored bytes.</summary>
    public static IEnumerable<(byte[] Key, byte[] Entry)> EntriesOf(byte[] page)
    {
        for (int offset = 0; offset < page.Length;)
        {
            int end = EntrySearch.Next(page, offset, out int keyStart, out int keyLength);
            yield return (page[keyStart..(keyStart + keyLength)], page[offset..end]);
            offset = end;
        }
    }
}
