namespace Cluster.Replication.Elections;

/// <summary>
/// Whether the node's wall clock makes it fit to lead (docs/design/time.md). Nothing here is durable.
/// Invariants:
/// I1. The wall clock affects only the choice of leader, never safety. Leases use the monotonic clock, and records use cluster time. So a
///     leader with a wrong clock continues until another replica has taken over.
/// I2. A replica whose node does not know cluster time votes and replicates, but starts no election.
/// </summary>
internal sealed class ClockTrust(ReplicaSettings settings, bool knowsTime)
{
    /// <summary>Election timeouts between two attempts at a transfer. Writes wait during each attempt.</summary>
    private const int RetryTimeouts = 10;

    private long _nextTransferAt = long.MinValue;

    public bool KnowsTime { get; set; } = knowsTime;

    /// <summary>The peers report the wall clock as wrong.</summary>
    public bool IsWrong { get; private set; }

    public void Judged(bool isWrong)
    {
        if (!isWrong)
            _nextTransferAt = long.MinValue;
        IsWrong = isWrong;
    }

    /// <summary>Whether a leader should try to hand over now.</summary>
    public bool WantsTransfer(long now) => IsWrong && now >= _nextTransferAt;

    public void TransferBegan(long now) => _nextTransferAt = now + settings.TransferMicros + RetryTimeouts * settings.ElectionTimeoutMicros;
}
