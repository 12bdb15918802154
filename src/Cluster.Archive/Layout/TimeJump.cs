namespace Cluster.Archive.Layout;

/// <summary>A record whose timestamp does not continue that of the record before: downtime, or a clock that was set.</summary>
/// <param name="Lsn">The record.</param>
/// <param name="Before">Timestamp of the record before it, µs.</param>
/// <param name="After">Its own timestamp, µs.</param>
internal readonly record struct TimeJump(Lsn Lsn, long Before, long After)
{
    /// <summary>Twice the interval at which an idle shard proves that its archive is complete. Part of the format.</summary>
    public const long StepMicrosMax = 20_000_000;
}
