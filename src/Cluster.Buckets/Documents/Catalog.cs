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

/// <summary>The roots, counters and index definitions of a bucket or of a collection. The first index is that of _id.</summary>
internal sealed record Catalog(long Sequence, CatalogCounters Counters, StoredIndex[] Indexes)
{
    public static readonly Catalog Empty =
        new(0, default, [new StoredIndex(OrderedField.ParseList(RawBson.IdName), IndexTraits.Unique, 0, KeyVersion.Second)]);

    private const int DefinitionHeaderSize = 7, TrimmedSize = sizeof(long) + sizeof(uint);

    /// <summary>In place of the length of an index's counts of forms.</summary>
    private const int NoForms = -1;

    /// <summary>An empty BSON document.</summary>
    private static readonly byte[] NoRules = [5, 0, 0, 0, 0];

    /// <summary>Takes the place of an index. Earlier releases, whose vacuum would drop the collections, refuse it.</summary>
    private const string CollectionsMark = "$collections";

    /// <summary>Precedes the fields. Earlier releases would ignore a flag and write wrong keys, but they refuse this name.</summary>
    private const string SecondVersionMark = "$v2:";

    /// <summary>Precedes that, with the seconds and a colon. Earlier releases, which would keep the documents, refuse it too.</summary>
    private const string ExpiryMark = "$ttl";

    /// <summary>The <see cref="MappingByte"/>; 0 if the bucket records none.</summary>
    public byte Mapping { get; init; }

    /// <summary>Release 0.2.0 has built no such index.</summary>
    public bool HasNewIndex => Array.Exists(Indexes, index => index.Version != KeyVersion.First);

    /// <summary>The collection; null for the bucket itself.</summary>
    public string? Name { get; init; }

    /// <summary>In a collection: no numeric id was ever above it.</summary>
    public long LastId { get; init; }

    public CollectionList Collections { get; init; }

    /// <summary>The last trimmed change. It has no checksum if an earlier release has written the catalog, or page 0 has no room.</summary>
    public ChangeCursor Trimmed
    {
        get => field.Sequence == Counters.TrimmedChange ? field : Counters.TrimmedChange;
        init;
    }

    /// <summary>What is left of the room for changes that was free before a large write (<see cref="ChangeTally"/>), in bytes.</summary>
    public long UnusedRoom { get; init; }

    /// <summary>0 until the first write has created the trees.</summary>
    public int DocumentRoot => Counters.DocumentRoot;

    /// <summary>Grows with each written document. Only its growth within one transaction has a meaning.</summary>
    public long Writes => Counters.LastChange + Collections.Writes;

    public bool HasExpiry => Array.Exists(Indexes, index => index.ExpirySeconds is not null);

    /// <summary>The catalog that a request means. A bucket has either documents of its own or collections, and refuses the other.</summary>
    public Catalog Select(IPageReader pages, string? collection)
    {
        if (Name is not null) return this;
        if (collection is null)
        {
            CheckHasNoCollections();
            return this;
        }

        if ((Counters.Documents > 0 || Indexes.Length > 1) && !CollectionList.IsStaged(collection))
        {
            string own = Counters.Documents > 0 ? "documents" : "indexes";
            throw BucketException.Invalid($"the bucket has {own} outside collections; call DocumentStore.ConvertBucketAsync first");
        }

        return Collections.Find(pages, collection);
    }

    public void CheckHasNoCollections()
    {
        if (!Collections.IsPublished) return;
        throw BucketException.Invalid("the bucket has collections; name one of those that its status lists, or use DocumentStore");
    }

    public static Catalog Read(IPageReader pages)
    {
        if (pages.PageCount == 0) return Empty;
        var meta = new MetaPage(pages.Read(0));
        return Read(meta.Catalog, name: null) with { Sequence = meta.Commit.Sequence, Mapping = meta.Mapping };
    }

    public static Catalog Read(ReadOnlySpan<byte> bytes, string? name)
    {
        var indexes = new List<StoredIndex>();
        var lambdas = new Dictionary<int, string>();
        CollectionList collections = default;
        var rest = bytes[CatalogCounters.Size..];
        while (BinaryPrimitives.TryReadInt32LittleEndian(rest, out int root) && root != 0)
        {
            int end = DefinitionHeaderSize + BinaryPrimitives.ReadUInt16LittleEndian(rest[5..]);
            string text = Encoding.UTF8.GetString(rest[DefinitionHeaderSize..end]);
            if (name is not null && text.StartsWith(SecondVersionMark + IndexDefinition.NameMark, StringComparison.Ordinal))
            {
                // Its fields are in its definition, which follows.
                lambdas[indexes.Count] = text[SecondVersionMark.Length..];
                text = SecondVersionMark + RawBson.IdName;
            }

            if (text == CollectionsMark) collections = new CollectionList(root, IsPublished: rest[4] != 0);
            else indexes.Add(ReadIndex(text, (IndexTraits)rest[4], root) with { RepeatsNulls = name is not null && indexes.Count > 0 });
            rest = rest[end..];
        }

        rest = rest[Math.Min(sizeof(int), rest.Length)..];
        if (name is not null && !rest.IsEmpty) rest = ReadLoadRules(rest, indexes, lambdas);
        var last = rest[Math.Min(TrimmedSize, rest.Length)..];
        if (name is not null && !last.IsEmpty) last = ReadForms(last, indexes);
        if (name is null && !FitsBeforeMarks(bytes.Length - last.Length)) last = [];
        return new Catalog(0, MemoryMarshal.Read<CatalogCounters>(bytes), [.. indexes])
        {
            Name = name, Collections = collections, Trimmed = ReadTrimmed(rest),
            UnusedRoom = BinaryPrimitives.TryReadInt64LittleEndian(last, out long room) ? room : 0,
        };
    }

    public void Write(MetaPage meta)
    {
        meta.Mapping = Mapping;
        int length = Write(meta.Catalog), end = length + sizeof(int);
        meta.Catalog[length..(end + TrimmedSize <= RewriteMarks.Offset ? RewriteMarks.Offset : ^0)].Clear();
        if (end + TrimmedSize <= meta.Catalog.Length) EncodeTrimmed().CopyTo(meta.Catalog[end..]);
        if (FitsBeforeMarks(end + TrimmedSize)) BinaryPrimitives.WriteInt64LittleEndian(meta.Catalog[(end + TrimmedSize)..], UnusedRoom);
    }

    /// <summary>Returns the number of bytes.</summary>
    public int Write(Span<byte> target)
    {
        MemoryMarshal.Write(target, Counters);
        int length = CatalogCounters.Size;
        foreach (var index in Indexes)
        {
            string text = index.Version == KeyVersion.Second ? SecondVersionMark + index.Name : index.Name;
            if (index.ExpirySeconds is { } seconds) text = $"{ExpiryMark}:{seconds}:{text}";
            length = WriteDefinition(target, length, index.Root, (byte)index.Traits, text);
        }

        if (Collections.Root == 0) return length;
        return WriteDefinition(target, length, Collections.Root, Collections.IsPublished ? (byte)1 : (byte)0, CollectionsMark);
    }

    /// <summary>What follows a collection's definitions. It begins with the root 0, at which earlier releases stop reading.</summary>
    public byte[] EncodeTail()
    {
        if (Trimmed.Checksum is null && Indexes.Length <= 1 && UnusedRoom == 0) return [];
        List<byte> tail = [.. new byte[sizeof(int)]];
        foreach (var index in Indexes)
        {
            tail.AddRange(index.LoadRules ?? NoRules);
            tail.AddRange(index.Definition?.Bson ?? []);
        }

        tail.AddRange(Trimmed.Checksum is null ? new byte[TrimmedSize] : EncodeTrimmed());
        foreach (var index in Indexes.Skip(1))
        {
            tail.AddRange(BitConverter.GetBytes(index.Forms is null ? NoForms : index.Forms.Bytes.Length));
            if (index.Forms is not null) tail.AddRange(index.Forms.Bytes);
        }

        if (UnusedRoom > 0) tail.AddRange(BitConverter.GetBytes(UnusedRoom));
        return [.. tail];
    }

    /// <summary>Whether page 0 has <see cref="UnusedRoom"/> at that offset of its catalog.</summary>
    private static bool FitsBeforeMarks(int offset) => offset + sizeof(long) <= RewriteMarks.Offset;

    private byte[] EncodeTrimmed()
    {
        if (Trimmed is not (var sequence, { } checksum)) return [];
        byte[] bytes = new byte[TrimmedSize];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, sequence);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(sizeof(long)), checksum);
        return bytes;
    }

    private static ChangeCursor ReadTrimmed(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= TrimmedSize && BinaryPrimitives.ReadInt64LittleEndian(bytes) is > 0 and var sequence
            ? new ChangeCursor(sequence, BinaryPrimitives.ReadUInt32LittleEndian(bytes[sizeof(long)..]))
            : default;

    /// <summary>Returns what follows them.</summary>
    /// <param name="lambdas">The names of the indexes whose definition follows their rules, by position.</param>
    private static ReadOnlySpan<byte> ReadLoadRules(
        ReadOnlySpan<byte> documents, List<StoredIndex> indexes, Dictionary<int, string> lambdas)
    {
        for (int i = 0; i < indexes.Count; i++)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(documents);
            if (length > NoRules.Length) indexes[i] = indexes[i] with { LoadRules = documents[..length].ToArray() };
            documents = documents[length..];
            if (!lambdas.TryGetValue(i, out string? name)) continue;
            length = BinaryPrimitives.ReadInt32LittleEndian(documents);
            var definition = new IndexDefinition(name, documents[..length].ToArray());
            indexes[i] = indexes[i] with { Fields = OrderedField.ReadList(definition.FieldList), Definition = definition };
            documents = documents[length..];
        }

        return documents;
    }

    /// <summary>Returns what follows them.</summary>
    private static ReadOnlySpan<byte> ReadForms(ReadOnlySpan<byte> bytes, List<StoredIndex> indexes)
    {
        for (int i = 1; i < indexes.Count; i++)
        {
            int length = BinaryPrimitives.ReadInt32LittleEndian(bytes);
            bytes = bytes[sizeof(int)..];
            if (length == NoForms) continue;
            indexes[i] = indexes[i] with { Forms = FormCounts.Read(bytes[..length]) };
            bytes = bytes[length..];
        }

        return bytes;
    }

    private static StoredIndex ReadIndex(string name, IndexTraits traits, int root)
    {
        long? expiry = null;
        if (name.Split(':', 3) is [ExpiryMark, var digits, var fields]
            && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds))
            (expiry, name) = (seconds, fields);
        var version = name.StartsWith(SecondVersionMark, StringComparison.Ordinal) ? KeyVersion.Second : KeyVersion.First;
        if (version == KeyVersion.Second) name = name[SecondVersionMark.Length..];
        if (name.StartsWith('$')) throw BucketException.Corrupt($"the index {name} has a version that this build does not read");
        return new StoredIndex(OrderedField.ReadList(name), StoredIndex.Complete(traits, version), root, version)
        {
            ExpirySeconds = expiry,
        };
    }

    /// <summary>Returns the offset of the next definition.</summary>
    private static int WriteDefinition(Span<byte> target, int offset, int root, byte flags, string text)
    {
        var rest = target[offset..];
        if (rest.Length < DefinitionHeaderSize || !Encoding.UTF8.TryGetBytes(text, rest[DefinitionHeaderSize..], out int length))
            throw BucketException.Invalid($"the index definitions exceed {target.Length - CatalogCounters.Size} bytes");
        BinaryPrimitives.WriteInt32LittleEndian(rest, root);
        rest[4] = flags;
        BinaryPrimitives.WriteUInt16LittleEndian(rest[5..], (ushort)length);
        return offset + DefinitionHeaderSize + length;
    }
}
