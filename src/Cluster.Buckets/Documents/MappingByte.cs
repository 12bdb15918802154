namespace Cluster.Buckets.Documents;

/// <summary>
/// The byte of page 0 that says how releases up to 0.6.0 stored objects outside collections (docs/formats/bucket.md). It stays with the
/// documents, because some filters give other results on those of version 1.
/// </summary>
internal static class MappingByte
{
    /// <summary>Has the byte in a request to a cluster.</summary>
    public const string Header = "Cluster-Mapping";

    private const byte Version1 = 1, Version2 = 2, Version3 = 3, VersionBits = 0x3F, Inferred = 0x40;

    public static bool IsKnown(byte mapping) => (mapping & VersionBits) is >= Version1 and <= Version3;

    public static bool IsVersion1(byte mapping) => (mapping & VersionBits) == Version1;

    /// <summary>A file that records none is from release 0.2.0, unless it is new or has a later index. A write records that.</summary>
    public static byte OfFile(Catalog stored) =>
        stored.Mapping != 0 ? stored.Mapping : stored.HasNewIndex ? Version2 : (byte)(Version1 | Inferred);

    /// <summary>A restore gives its target the byte of the archived bucket. Documents that are already there keep theirs.</summary>
    public static void Record(DocumentWriter target, byte mapping)
    {
        if (target.Mapping != 0 && target.Mapping != mapping)
            throw BucketException.Invalid($"the bucket has the mapping {target.Mapping}, not {mapping}; restore under another name");
        if (target.Catalog.Counters.Documents == 0) target.Mapping = mapping;
    }
}
