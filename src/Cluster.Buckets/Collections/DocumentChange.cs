namespace Cluster.Buckets;

/// <summary>A committed change of one document of a collection.</summary>
/// <param name="Cursor">Where a reader continues after this change.</param>
/// <param name="Id">Has the type of the object's id.</param>
public sealed record DocumentChange(ChangeCursor Cursor, BucketChangeKind Kind, object Id);
