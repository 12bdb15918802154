namespace Cluster.Actors.Shards.Core;

/// <summary>How a leader proves to a read that it still leads (R7).</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReadMode : byte
{
    /// <summary>By a round trip to a majority that starts after the read's evaluation. Needs no clock.</summary>
    Quorum = 0,

    /// <summary>
    /// By the voters' promise not to vote for 100 ms after hearing from the leader. An expired lease falls back to a round trip.
    /// Needs clocks that run during suspend and drift within the bound.
    /// </summary>
    Lease = 1,
}

// Lease reads (R7).
// Invariant L1: before LeaseUntil(), no other replica has been elected in a higher term.
// Each voter of a majority has echoed a stamp, so it heard from this leader after the stamp was issued. It then grants no vote for
// PromiseMicros, even after a restart (R21). The lease is shorter and starts earlier, at the stamp. Any electing majority contains one of
// these voters or the leader, which does not vote while it leads. The leader's own election timeout says nothing about theirs.
// Two ways around stickiness end the lease. One is a transfer vote, which needs a TimeoutNow from this leader. The other is a
// configuration without this leader, whose only voter could elect itself. The third, LeaderSuspicion, waits for the promise's end.
// A crash ends the leadership and the lease.
public sealed partial class ReplicaCore
{
    /// <summary>The most that stamps have run ahead of the clock to stay unique. The lease subtracts it.</summary>
    private long _stampLead;

    /// <summary>
    /// Before this time a read needs no round: under a lease, or for good as the only voter. Any input may shorten it, and that must be
    /// known before the input's effects are executed.
    /// </summary>
    internal long ConfirmedUntil =>
        Configuration.Voters.Length == 1 && IsLeading && _commit >= _noOp && Configuration.IsVoter(_self, _incarnation)
            ? long.MaxValue
            : LeaseUntil();

    /// <inheritdoc cref="ReplicaSettings.RenewalMicros"/>
    internal long RenewalMicros => _settings.RenewalMicros;

    /// <summary>
    /// Whether the reads that were evaluated so far need no round. It renews a lease that is half over. Not for writes that changed
    /// nothing (R24). Take <paramref name="now"/> after the evaluation: an earlier reading may be from before a pause, and before the read.
    /// </summary>
    internal bool TryReadByLease(long now)
    {
        long until = ConfirmedUntil;
        if ((_settings.Planted == PlantedBug.LeaseCheckedWithOldClock ? _lastStamp : now) >= until)
            return false;
        if (now >= until - RenewalMicros && !ReadsWait)
            RequestRead(now);
        return true;
    }

    /// <summary>The end of the current lease, or MinValue.</summary>
    private long LeaseUntil()
    {
        if (_settings.Reads != ReadMode.Lease || !IsLeading || _commit < _noOp || !Configuration.IsVoter(_self, _incarnation))
            return long.MinValue;
        long from = _settings.Planted == PlantedBug.LeaseFromReceiveTime
            ? MajorityOf(static member => member.EchoReceivedAt, long.MaxValue)
            : MajorityOf(static member => member.Echo, long.MaxValue);
        if (from == 0 || (from < _leaseFrom && _settings.Planted != PlantedBug.LeaseKeptAfterTimeoutNow))
            return long.MinValue;
        return from == long.MaxValue ? from : from - _stampLead + _settings.LeaseMicros;
    }
}
