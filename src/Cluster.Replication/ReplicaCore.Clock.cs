namespace Cluster.Actors.Shards.Core;

// A node whose peers report its wall clock as wrong should not lead (docs/design/time.md). None of this state is durable.
// Invariant W1: the wall clock affects only the choice of leader, never safety. Leases use the monotonic clock, and records use cluster
// time. So a leader continues until another replica has taken over.
// Invariant W2: a replica whose node does not know cluster time votes and replicates, but starts no election.
public sealed partial class ReplicaCore
{
    /// <summary>Election timeouts between two attempts at a transfer. Writes wait during each attempt.</summary>
    private const int ClockRetryTimeouts = 10;

    /// <summary>Election timeouts by which a replica with a wrong clock delays its elections.</summary>
    private const int ClockCampaignTimeouts = 3;

    private bool _knowsTime;
    private bool _clockIsWrong;
    private long _clockTransferAt = long.MinValue;

    /// <summary>W2: the node knows cluster time from now on.</summary>
    public void TimeAgreed() => _knowsTime = true;

    /// <summary>The peers' verdict on this node's wall clock. Call it at every tick.</summary>
    public void ClockJudged(bool wrong, long now)
    {
        if (_stopped)
            return;
        if (!wrong || _clockIsWrong != wrong)
            _clockTransferAt = long.MinValue;
        _clockIsWrong = wrong;
        if (!wrong || !IsLeading || _transfer is not null || now < _clockTransferAt)
            return;
        Unpark(now);
        if (BestTarget(now) is not { } best)
            return;
        _clockTransferAt = now + _settings.TransferMicros + ClockRetryTimeouts * _settings.ElectionTimeoutMicros;
        _transfer = new Transfer(best.Member.Node, TransferReason.ClockWrong, now, _settings.TransferMicros)
        {
            Mark = _last, IsFrozen = best.Durable >= _last,
        };
        AdvanceTransfer(now);
        Finish();
    }
}
