using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Cluster.Storage.Buckets;

namespace Cluster.Buckets;

[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct CatalogCounters
{
    public const int Size = 48;

    public int DocumentRoot;
    public int ChangeRoot;
    public long Documents;
    public long LastRecord;

    /// <summary>The retained changes are those after this one, up to <see cref="LastChange"/>.</summary>
    public long TrimmedChange;
    public long LastChange;
    public long ChangeBytes;
}

/// <summary>The roots, counters and index definitions in page 0. The first index is that of _id.</summary>
internal sealed record Catalog(long Sequence, CatalogCounters Counters, StoredIndex[] Indexes)
{
    public static readonly Catalog Empty =
        new(0, default, [new StoredIndex(OrderedField.ParseList(RawBson.IdName), IndexTraits.Unique, 0)]);

    private const int DefinitionHeaderSize = 7;

    public static Catalog Read(IPageReader pages)
    {
        if (pages.PageCount == 0) return Empty;
        var meta = new MetaPage(pages.Read(0));
        var indexes = new List<StoredIndex>();
        var rest = meta.Catalog[CatalogCounters.Size..];
        while (BinaryPrimitives.TryReadInt32LittleEndian(rest, out int root) && root != 0)
        {
            int end = DefinitionHeaderSize + BinaryPrimitives.ReadUInt16LittleEndian(rest[5..]);
            var fields = OrderedField.ParseList(Encoding.UTF8.GetString(rest[DefinitionHeaderSize..end]));
            indexes.Add(new StoredIndex(fields, (IndexTraits)rest[4], root));
            rest = rest[end..];
        }

        return new Catalog(meta.Commit.Sequence, MemoryMarshal.Read<CatalogCounters>(meta.Catalog), [.. indexes]);
    }

    public void Write(MetaPage meta)
    {
        meta.Catalog.Clear();
        MemoryMarshal.Write(meta.Catalog, Counters);
        var rest = meta.Catalog[CatalogCounters.Size..];
        foreach (var index in Indexes)
        {
            if (rest.Length < DefinitionHeaderSize || !Encoding.UTF8.TryGetBytes(index.Name, rest[DefinitionHeaderSize..], out int length))
                throw BucketException.Invalid($"the index definitions exceed {meta.Catalog.Length - CatalogCounters.Size} bytes");
            BinaryPrimitives.WriteInt32LittleEndian(rest, index.Root);
            rest[4] = (byte)index.Traits;
            BinaryPrimitives.WriteUInt16LittleEndian(rest[5..], (ushort)length);
            rest = rest[(DefinitionHeaderSize + length)..];
        }
    }
}
