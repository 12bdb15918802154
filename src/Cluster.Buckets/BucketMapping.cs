namespace Cluster.Buckets;

/// <summary>How objects become documents (docs/buckets/older-programs.md). A bucket records its mapping.</summary>
/// <remarks>For older programs. New ones keep objects in the collections of a <see cref="DocumentStore"/>.</remarks>
public enum BucketMapping
{
    /// <summary>As in release 0.2.0: public fields are not stored, Id is an ordinary member, and writes are not checked.</summary>
    Version1 = 1,

    /// <summary>As in release 0.3.0: public fields are stored and Id becomes _id, but a number or Guid is never generated.</summary>
    Version2 = 2,

    /// <summary>Since release 0.4.0: generates those ids, keeps unknown fields, and refuses an object that cannot be loaded.</summary>
    Version3 = 3,
}
