using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Usage;

/// <summary>The size of some keys and pages, or a change of it.</summary>
/// <param name="Bytes">Their stored operations and their entries in the directory.</param>
/// <param name="Heads">The keys that own pages.</param>
internal readonly record struct DataSize(long Bytes, long Entries, long PageBytes, long ExpiringBytes, long Heads, long ExpiringHeads)
{
    /// <summary>A directory entry with the spare room in its page and in the allocator.</summary>
    public const int EntryBytes = 52;

    /// <summary>See docs/formats/collection.md#tag.</summary>
    private const byte ExpiresWithLastField = 15;

    /// <summary>At least the bytes of the keys with an expiry time. A page does not show whether its key has one.</summary>
    public long VolatileBytes => ExpiringBytes + (ExpiringHeads > 0 ? PageBytes : 0);

    /// <summary>Nothing for the default location.</summary>
    public static DataSize Of(in KeyHash hash, ValueLocation location)
    {
        if (location.Length == 0)
            return default;
        long bytes = EntryBytes + location.Length, heads = HeadsAt(location);
        return hash.IsPage ? OfPages(bytes, 1)
            : IsVolatile(location) ? new(bytes, 1, 0, bytes, heads, heads)
            : new(bytes, 1, 0, 0, heads, 0);
    }

    /// <summary>The stored expiry time is the key's own.</summary>
    public static bool IsVolatile(ValueLocation location) => location.HasExpiry && location.Tag != ExpiresWithLastField;

    public static DataSize OfPages(long bytes, long pages) => new(bytes, pages, bytes, 0, 0, 0);

    /// <summary>1 if the key with that value owns pages, else 0.</summary>
    public static int HeadsAt(ValueLocation location) => location.Tag >= KeyOperationFormat.FirstTagWithPages ? 1 : 0;

    public static DataSize operator +(in DataSize a, in DataSize b) => new(a.Bytes + b.Bytes, a.Entries + b.Entries,
        a.PageBytes + b.PageBytes, a.ExpiringBytes + b.ExpiringBytes, a.Heads + b.Heads, a.ExpiringHeads + b.ExpiringHeads);

    public static DataSize operator -(in DataSize a, in DataSize b) => new(a.Bytes - b.Bytes, a.Entries - b.Entries,
        a.PageBytes - b.PageBytes, a.ExpiringBytes - b.ExpiringBytes, a.Heads - b.Heads, a.ExpiringHeads - b.ExpiringHeads);
}
