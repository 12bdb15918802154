namespace Cluster.Archive.Layout;

/// <summary>From this record on, an expiry time minus <paramref name="Offset"/> is a time of day.</summary>
internal readonly record struct ExpiryOffsetChange(Lsn Lsn, long Offset);
