using System.Security.Cryptography;
using MongoDB.Bson;

namespace Cluster.Buckets.Documents;

[Flags]
internal enum IndexTraits : byte
{
    None = 0,
    Unique = 1,
    Sparse = 2,

    /// <summary>Some document has had several keys.</summary>
    Arrays = 4,

    /// <summary>Some key was truncated, so the index is not fully ordered.</summary>
    LongKeys = 8,

    /// <summary>Fields have shared an array of several elements, so not every combination of their values has a key.</summary>
    SharedArrays = 16,

    /// <summary>The fields in which the keys of one document have differed. Only the second version keeps track.</summary>
    ArraysInFirst = 32,
    ArraysInSecond = 64,
    ArraysInLater = 128,
    ArraysInAll = ArraysInFirst | ArraysInSecond | ArraysInLater,
}

/// <summary>A unique index maps a key to a record number. Any other appends the number to the key and has no values.</summary>
internal sealed record StoredIndex(OrderedField[] Fields, IndexTraits Traits, int Root, KeyVersion Version)
{
    /// <summary>A longer key is truncated and gets its SHA-256, which keeps it distinct.</summary>
    public const int KeySizeMax = 512;

    private KeyRows? _rows;

    public string Name { get => Definition?.Name ?? field; } = string.Join<OrderedField>(',', Fields);

    /// <summary>Set for an index of a collection on an expression, or on a part of the documents.</summary>
    public IndexDefinition? Definition { get; init; }

    /// <summary>Null outside collections, for the id, and in the stored catalog of an earlier release.</summary>
    public FormCounts? Forms { get; init; }

    /// <summary>A document expires this long after the earliest date in the only field.</summary>
    public long? ExpirySeconds { get; init; }

    /// <summary>As in every collection: a key with a null is followed by its record number, so it never counts as a duplicate.</summary>
    public bool RepeatsNulls { get; init; }

    /// <summary>For a unique index of a collection: the BSON of <see cref="LoadedKeys"/>, if it has any.</summary>
    public byte[]? LoadRules { get; init; }

    public bool IsUnique => Traits.HasFlag(IndexTraits.Unique);

    /// <summary>In this unique index, the key of an older document is followed by its record number, as one with a null is.</summary>
    public bool RepeatsOlderKeys => IsUnique && Definition is { HasOlderKeys: true };

    public bool IsSparse => Traits.HasFlag(IndexTraits.Sparse);

    public bool HasArrays => Traits.HasFlag(IndexTraits.Arrays);

    public bool HasLongKeys => Traits.HasFlag(IndexTraits.LongKeys);

    /// <summary>For a refusal that the second version might not give.</summary>
    public string Hint => Version == KeyVersion.First && Fields.CountBy(other => other.Path.Names[0]).Any(name => name.Value > 1)
        ? "; this index of an earlier release mixes the elements of an array, until a vacuum rebuilds it"
        : "";

    /// <summary>The stored name comes first, because an earlier release accepted names that are now refused.</summary>
    public static StoredIndex? Find(IReadOnlyList<StoredIndex> indexes, string fields) =>
        indexes.FirstOrDefault(index => index.Name == fields)
        ?? (fields.StartsWith(IndexDefinition.NameMark, StringComparison.Ordinal)
            ? null
            : indexes.FirstOrDefault(index => index.Name == string.Join<OrderedField>(',', OrderedField.ParseList(fields))));

    /// <summary>Arrays in unknown fields count for all of them.</summary>
    public static IndexTraits Complete(IndexTraits traits, KeyVersion version) =>
        version == KeyVersion.First || !traits.HasFlag(IndexTraits.Arrays) ? traits & ~IndexTraits.ArraysInAll
        : (traits & IndexTraits.ArraysInAll) == 0 ? traits | IndexTraits.ArraysInAll : traits;

    /// <summary>Keeps the distinct keys of values that are not missing.</summary>
    public static void ShortenPresent(List<byte[]> keys)
    {
        keys.RemoveAll(OrderedField.IsMissing);
        for (int i = 0; i < keys.Count; i++) keys[i] = Shorten(keys[i]);
        KeyOrder.SortDistinct(keys);
    }

    /// <summary>The start of the entries for one key of each field.</summary>
    public static byte[] KeyOf(byte[]?[] row) => row is [var only] ? only! : Shorten(Join(row));

    public bool HasArraysIn(int column) => Version == KeyVersion.First ? HasArrays : Traits.HasFlag(ArraysIn(column));

    public bool HasOptions(bool unique, bool sparse) => Name == RawBson.IdName || (IsUnique == unique && IsSparse == sparse);

    public BucketIndex Describe() => new(Name, IsUnique, IsSparse) { ExpireAfterSeconds = ExpirySeconds, Definition = Definition?.Text };

    /// <summary>The document from which the index takes its keys; empty if it has none.</summary>
    public ReadOnlySpan<byte> ViewOf(ReadOnlySpan<byte> document) => Definition is null ? document : Definition.Apply(document);

    public BucketQuery ExpiredAt(DateTimeOffset now)
    {
        var latest = new BsonDateTime(now.ToUnixTimeMilliseconds() - ExpirySeconds!.Value * TimeSpan.MillisecondsPerSecond);
        return new(new BsonDocument(Fields[0].Path.Text, new BsonDocument("$lte", latest))) { Hint = Name };
    }

    public long RecordAt(TreeCursor entry) => NumberKey.Read(IsUnique ? entry.Value : entry.Key);

    /// <summary>Replaces the list's content by the sorted tree keys of a document. Returns the traits that they require.</summary>
    public IndexTraits GetKeys(ReadOnlySpan<byte> document, long record, List<byte[]> keys) =>
        GetKeysOfView(ViewOf(document), record, keys);

    /// <summary>The same for the result of <see cref="ViewOf"/>.</summary>
    public IndexTraits GetKeysOfView(ReadOnlySpan<byte> document, long record, List<byte[]> keys)
    {
        keys.Clear();
        if (document.IsEmpty) return IndexTraits.None;
        var traits = IndexTraits.None;
        HashSet<byte[]>? withNulls = IsUnique && RepeatsNulls ? [] : null;
        bool leavesOut = Collect(RawValue.Document(document), keys, withNulls, ref traits);
        KeyOrder.SortDistinct(keys);
        if (keys.Count > (leavesOut ? 0 : 1)) traits |= IndexTraits.Arrays;
        var number = new NumberKey(record);
        bool mayAllRepeat = !IsUnique || Definition?.IsOlder(document) == true;
        for (int i = 0; i < keys.Count; i++)
        {
            bool mayRepeat = mayAllRepeat || withNulls?.Contains(keys[i]) == true;
            if ((keys[i] = Shorten(keys[i])).Length > KeySizeMax) traits |= IndexTraits.LongKeys;
            if (mayRepeat) keys[i] = [.. keys[i], .. (ReadOnlySpan<byte>)number];
        }

        KeyOrder.SortDistinct(keys);
        return Complete(traits, Version);
    }

    private static IndexTraits ArraysIn(int column) => (IndexTraits)((int)IndexTraits.ArraysInFirst << Math.Min(column, 2));

    private static byte[] Shorten(byte[] key) => key.Length <= KeySizeMax ? key : [.. key.AsSpan(0, KeySizeMax), .. SHA256.HashData(key)];

    private static byte[] Join(byte[]?[] row)
    {
        byte[] joined = [.. row[0]!, .. row[1]!];
        foreach (byte[]? next in row.AsSpan(2)) joined = [.. Shorten(joined), .. next!];
        return joined;
    }

    /// <summary>Returns whether a key was left out because the index is sparse.</summary>
    /// <param name="withNulls">Gets those of the keys that have a null.</param>
    private bool Collect(RawValue document, List<byte[]> keys, HashSet<byte[]>? withNulls, ref IndexTraits traits)
    {
        if (Fields is [var only])
        {
            only.GetKeys(document, keys, Version);
            withNulls?.UnionWith(keys.Where(OrderedField.IsNull));
            return IsSparse && keys.RemoveAll(OrderedField.IsMissing) > 0;
        }

        var rows = (_rows ??= new KeyRows(this, Fields.Index())).Of(document, ref traits);
        foreach (var row in rows)
        {
            for (int column = 0; row != rows[0] && column < row.Length; column++)
                if (!row[column].AsSpan().SequenceEqual(rows[0][column])) traits |= ArraysIn(column);
            if (IsSparse && Array.TrueForAll(row, key => OrderedField.IsMissing(key!))) continue;
            byte[] joined = Join(row);
            keys.Add(joined);
            if (withNulls is not null && Array.Exists(row, key => OrderedField.IsNull(key!))) withNulls.Add(joined);
        }

        return keys.Count < rows.Count;
    }
}
