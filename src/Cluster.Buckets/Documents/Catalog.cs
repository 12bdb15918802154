using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace Cluster.Buckets.Documents;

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
        new(0, default, [new StoredIndex(OrderedField.ParseList(RawBson.IdName), IndexTraits.Unique, 0, KeyVersion.Second)]);

    private const int DefinitionHeaderSize = 7;

    /// <summary>Precedes the fields. Earlier releases would ignore a flag and write wrong keys, but they refuse this name.</summary>
    private const string SecondVersionMark = "$v2:";

    /// <summary>Precedes that, with the seconds and a colon. Earlier releases, which would keep the documents, refuse it too.</summary>
    private const string ExpiryMark = "$ttl";

    /// <summary>The mapping of objects; 0 if the file does not record it.</summary>
    public byte Mapping { get; init; }

    public bool HasExpiry => Array.Exists(Indexes, index => index.ExpirySeconds is not null);

    public IEnumerable<BucketQuery> ExpiredAt(DateTimeOffset now) =>
        from index in Indexes where index.ExpirySeconds is not null select index.ExpiredAt(now);

    public static Catalog Read(IPageReader pages)
    {
        if (pages.PageCount == 0) return Empty;
        var meta = new MetaPage(pages.Read(0));
        var indexes = new List<StoredIndex>();
        var rest = meta.Catalog[CatalogCounters.Size..];
        while (BinaryPrimitives.TryReadInt32LittleEndian(rest, out int root) && root != 0)
        {
            int end = DefinitionHeaderSize + BinaryPrimitives.ReadUInt16LittleEndian(rest[5..]);
            string name = Encoding.UTF8.GetString(rest[DefinitionHeaderSize..end]);
            long? expiry = null;
            if (name.Split(':', 3) is [ExpiryMark, var digits, var fields]
                && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds))
                (expiry, name) = (seconds, fields);
            var version = name.StartsWith(SecondVersionMark, StringComparison.Ordinal) ? KeyVersion.Second : KeyVersion.First;
            if (version == KeyVersion.Second) name = name[SecondVersionMark.Length..];
            if (name.StartsWith('$')) throw BucketException.Corrupt($"the index {name} has a version that this build does not read");
            var traits = StoredIndex.Complete((IndexTraits)rest[4], version);
            indexes.Add(new StoredIndex(OrderedField.ReadList(name), traits, root, version) { ExpirySeconds = expiry });
            rest = rest[end..];
        }

        return new Catalog(meta.Commit.Sequence, MemoryMarshal.Read<CatalogCounters>(meta.Catalog), [.. indexes])
        {
            Mapping = meta.Mapping,
        };
    }

    public void Write(MetaPage meta)
    {
        meta.Mapping = Mapping;
        meta.Catalog.Clear();
        MemoryMarshal.Write(meta.Catalog, Counters);
        var rest = meta.Catalog[CatalogCounters.Size..];
        foreach (var index in Indexes)
        {
            string name = index.Version == KeyVersion.Second ? SecondVersionMark + index.Name : index.Name;
            if (index.ExpirySeconds is { } seconds) name = $"{ExpiryMark}:{seconds}:{name}";
            if (rest.Length < DefinitionHeaderSize || !Encoding.UTF8.TryGetBytes(name, rest[DefinitionHeaderSize..], out int length))
                throw BucketException.Invalid($"the index definitions exceed {meta.Catalog.Length - CatalogCounters.Size} bytes");
            BinaryPrimitives.WriteInt32LittleEndian(rest, index.Root);
            rest[4] = (byte)index.Traits;
            BinaryPrimitives.WriteUInt16LittleEndian(rest[5..], (ushort)length);
            rest = rest[(DefinitionHeaderSize + length)..];
        }
    }
}
