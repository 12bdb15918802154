using System.Security.Cryptography;
using Cluster.Storage.Buckets;

namespace Cluster.Buckets;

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
}

/// <summary>A unique index maps a key to a record number. Any other appends the number to the key and has no values.</summary>
internal sealed record StoredIndex(OrderedField[] Fields, IndexTraits Traits, int Root)
{
    /// <summary>A longer key is truncated and gets its SHA-256, which keeps it distinct.</summary>
    public const int KeySizeMax = 512;

    private const int CombinationsMax = 100_000;

    public string Name { get; } = string.Join<OrderedField>(',', Fields);

    public bool IsUnique => Traits.HasFlag(IndexTraits.Unique);

    public bool IsSparse => Traits.HasFlag(IndexTraits.Sparse);

    public bool HasArrays => Traits.HasFlag(IndexTraits.Arrays);

    public bool HasLongKeys => Traits.HasFlag(IndexTraits.LongKeys);

    public long RecordAt(TreeCursor entry) => NumberKey.Read(IsUnique ? entry.Value : entry.Key);

    /// <summary>Replaces the list's content by the sorted tree keys of a document. Returns the traits that they require.</summary>
    public IndexTraits GetKeys(ReadOnlySpan<byte> document, long record, List<byte[]> keys)
    {
        keys.Clear();
        if (document.IsEmpty) return IndexTraits.None;
        bool hasValue = Fields[0].GetKeys(document, keys);
        foreach (var field in Fields.AsSpan(1)) hasValue |= Combine(document, field, keys);
        if (IsSparse && !hasValue) keys.Clear();
        var traits = keys.Count > 1 ? IndexTraits.Arrays : IndexTraits.None;
        var number = new NumberKey(record);
        for (int i = 0; i < keys.Count; i++)
        {
            if ((keys[i] = Shorten(keys[i])).Length > KeySizeMax) traits |= IndexTraits.LongKeys;
            if (!IsUnique) keys[i] = [.. keys[i], .. (ReadOnlySpan<byte>)number];
        }

        KeyOrder.SortDistinct(keys);
        return traits;
    }

    private static byte[] Shorten(byte[] key) => key.Length <= KeySizeMax ? key : [.. key.AsSpan(0, KeySizeMax), .. SHA256.HashData(key)];

    private bool Combine(ReadOnlySpan<byte> document, OrderedField field, List<byte[]> keys)
    {
        List<byte[]> prefixes = keys.ConvertAll(Shorten), suffixes = [];
        bool hasValue = field.GetKeys(document, suffixes);
        if ((long)prefixes.Count * suffixes.Count > CombinationsMax)
            throw BucketException.Invalid($"the arrays of a document yield more than {CombinationsMax} keys for the index {Name}");
        keys.Clear();
        foreach (byte[] suffix in suffixes.ConvertAll(Shorten))
            foreach (byte[] prefix in prefixes) keys.Add([.. prefix, .. suffix]);
        return hasValue;
    }
}
