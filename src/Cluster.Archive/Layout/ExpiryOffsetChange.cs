namespace Cluster.Storage.Archive.Layout;

/// <summary>From this record on, an expiry time minus <paramref name="Offset"/> is a time of day.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ExpiryOffsetChange(Lsn Lsn, long Offset);
