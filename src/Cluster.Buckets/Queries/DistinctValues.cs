using Cluster.Platform.Memory;
using MongoDB.Bson;

namespace Cluster.Buckets.Queries;

/// <summary>Collects the different values of a field. An array counts as its elements.</summary>
internal sealed class DistinctValues(FieldPath path, MemoryLease lease) : IValueTest
{
    /// <summary>The type and the name of an element of the reply.</summary>
    private const int HeaderBytes = 9;

    /// <summary>Keys, tree nodes and decoded values, for each byte of BSON.</summary>
    private const int MemoryFactor = 10;

    private readonly SortedDictionary<byte[], BsonValue> _values = new(KeyOrder.Ascending);
    private long _bytes;

    public static List<BsonValue> Of(QueryCursor matches, FieldPath path)
    {
        using var lease = new MemoryLease(MemoryBudget.OfProcess);
        var found = new DistinctValues(path, lease);
        while (matches.MoveNext()) path.Any(RawValue.Document(matches.CopyDocument()), found);
        return [.. found._values.Values];
    }

    public bool Accepts(RawValue value)
    {
        if (value.Type == BsonType.Array) foreach (var element in value) Add(element);
        else if (value.Exists) Add(value);
        return false;
    }

    private void Add(RawValue value)
    {
        byte[] key = KeyBuffer.Encode(value).ToArray();
        if (_values.ContainsKey(key)) return;
        if ((_bytes += HeaderBytes + value.Bytes.Length) > RawBson.SizeMax || !lease.TryCover(MemoryFactor * _bytes))
            throw BucketException.Invalid($"the distinct values of {path} exceed 16 MiB or the free memory; add a filter");
        _values.Add(key, RawBson.Decode(value));
    }
}
