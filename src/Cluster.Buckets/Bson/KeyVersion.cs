namespace Cluster.Buckets.Bson;

/// <summary>The rules by which an index got its keys (docs/formats/bucket.md). Filters and sorts always follow the second.</summary>
internal enum KeyVersion
{
    /// <summary>Decimals are rounded, the fields of one array are multiplied, and an element without the field has no key.</summary>
    First = 1,
    Second = 2,
}
