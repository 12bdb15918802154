namespace Cluster.Shards.Followers.Snapshots;

/// <summary>The progress of a shard's slowest resync.</summary>
/// <param name="BytesLeft">Unacknowledged bytes of the snapshot; above 0.</param>
/// <param name="LogBytesLeft">
/// How much the log may grow before the snapshot's pin is revoked; <see cref="long.MaxValue"/> while that is far off.
/// </param>
internal readonly record struct TransferPace(long BytesLeft, long LogBytesLeft);
