namespace Cluster.Shards.Status;

/// <summary>The progress of a resync, for operators.</summary>
/// <param name="Source">The node that sends the snapshot.</param>
/// <param name="Cause">Why the log was not enough.</param>
/// <param name="BytesTotal">0 until the manifest has arrived.</param>
/// <param name="SinceMicros">The start, in monotonic µs.</param>
internal sealed record ResyncReport(Guid Source, string Cause, long BytesReceived, long BytesTotal, long SinceMicros);
