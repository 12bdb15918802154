using System.Buffers.Binary;
using System.Text;
using ClusterConnections;

namespace Cluster.Buckets.Documents;

/// <summary>
/// The tree that maps the name of each collection to its catalog (docs/formats/bucket.md). A dropped collection keeps its entry, without
/// trees, so that its ids and the sequences of its changes are not used again.
/// </summary>
/// <param name="Root">0 if there is no such tree.</param>
/// <param name="IsPublished">The bucket has collections in place of documents. Before that, it has only staged ones.</param>
internal readonly record struct CollectionList(int Root, bool IsPublished)
{
    /// <summary>Begins the name of a collection that a conversion is still filling.</summary>
    public const char StagedMark = '~';

    public const string NameRule = "up to 64 letters, digits, - or _, beginning with a letter";

    private const int NameLengthMax = 64;

    /// <summary>The documents written to collections since the catalog was read. It is not stored.</summary>
    public long Writes { get; init; }

    public static bool IsName(string name) => name.Length is > 0 and <= NameLengthMax
        && (char.IsLetter(name[0]) || ReservedNames.Contains(name)) && name.All(c => char.IsLetterOrDigit(c) || c is '-' or '_');

    public static bool IsStaged(string name) => name is [StagedMark, ..] && name.Length <= 2 * NameLengthMax;

    public static byte[] KeyOf(string name) => Encoding.UTF8.GetBytes(name);

    public static byte[] Encode(Catalog collection)
    {
        Span<byte> entry = stackalloc byte[sizeof(long) + MetaPage.CatalogSize];
        BinaryPrimitives.WriteInt64LittleEndian(entry, collection.LastId);
        if (collection.DocumentRoot == 0) collection = collection with { Indexes = [] };
        int length = collection.Write(entry[sizeof(long)..]);
        return [.. entry[..(sizeof(long) + length)], .. collection.EncodeTail()];
    }

    /// <summary>A collection that was never written is empty.</summary>
    public Catalog Find(IPageReader pages, string name)
    {
        if (Root == 0) return Catalog.Empty with { Name = name };
        using var entries = new TreeCursor(pages, Root);
        return entries.Find(KeyOf(name)) ? Decode(entries.Value, name) : Catalog.Empty with { Name = name };
    }

    /// <summary>Those that have trees, in the order of their names.</summary>
    public List<Catalog> All(IPageReader pages) => AllEver(pages).FindAll(collection => collection.DocumentRoot != 0);

    /// <summary>Also the dropped ones.</summary>
    public List<Catalog> AllEver(IPageReader pages)
    {
        var all = new List<Catalog>();
        if (Root == 0) return all;
        using var entries = new TreeCursor(pages, Root);
        for (bool more = entries.Seek([]); more; more = entries.Move(1))
            all.Add(Decode(entries.Value, Encoding.UTF8.GetString(entries.Key)));
        return all;
    }

    private static Catalog Decode(ReadOnlySpan<byte> entry, string name)
    {
        var catalog = Catalog.Read(entry[sizeof(long)..], name);
        return catalog with
        {
            LastId = BinaryPrimitives.ReadInt64LittleEndian(entry),
            Indexes = catalog.DocumentRoot == 0 ? Catalog.Empty.Indexes : catalog.Indexes,
        };
    }
}
