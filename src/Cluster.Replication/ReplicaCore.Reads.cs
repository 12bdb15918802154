namespace Cluster.Actors.Shards.Core;

// Reads (R7), confirmed by a quorum round or by the lease. A ticket is a send stamp. A voter that echoes a later stamp was still in this
// term after the request. A majority of such voters proves that no other leader existed at the request.
public sealed partial class ReplicaCore
{
    /// <summary>The highest ticket issued in this term.</summary>
    private long _readRequested;

    /// <summary>All tickets up to this are confirmed.</summary>
    private long _readConfirmed;

    /// <summary>No ticket below this waits.</summary>
    private long _readOldest;

    /// <summary>
    /// Requests proof that this replica still leads (R7). Returns a ticket for all reads evaluated so far, or 0 if it does not lead. A
    /// ReadsConfirmed with the same or a higher number confirms the ticket. Losing leadership voids it.
    /// Read <paramref name="now"/> after the evaluation. Otherwise a pause in between could validate an expired lease.
    /// </summary>
    public long RequestRead(long now)
    {
        if (!IsLeading)
            return 0;
        bool waiting = _readRequested > _readConfirmed;
        _readRequested = NextStamp(now);
        if (!waiting)
            _readOldest = _readRequested;
        ConfirmReads(now);
        if (_readRequested > _readConfirmed)
        {
            foreach (MemberProgress member in _members)
                TryAnswer(member, now);
        }

        Finish();
        return _readRequested;
    }

    /// <summary>A time at which no later leader existed, because a majority was still in this term. Only for a leader.</summary>
    internal long LedAt(long now) => _settings.Planted == PlantedBug.RestWithoutMajority
        ? now
        : Math.Min(now, MajorityOf(static member => member.Echo, long.MaxValue) - _stampLead);

    /// <summary>A read waits and this voter has not yet returned a stamp that would count for it.</summary>
    private bool ReadsWaitFor(MemberProgress member) =>
        member.IsVoter && _readRequested > _readConfirmed && member.Echo <= _readRequested;

    private void ConfirmReads(long now)
    {
        // R3, I8: before the no-op is committed this leader may not know what its predecessors have committed.
        if (_readRequested <= _readConfirmed || _noOp.IsNone || _commit < _noOp)
            return;
        long confirmed = LeaseHolds(now)
            ? _readRequested
            : Math.Min(MajorityOf(static member => member.Echo, long.MaxValue) - 1, _readRequested);
        if (confirmed < _readOldest)
            return;
        _readConfirmed = confirmed;
        _readOldest = confirmed + 1;
        _effects.Add(EffectKind.ReadsConfirmed).Ticket = confirmed;
    }

    private void ForgetReads()
    {
        _readRequested = 0;
        _readConfirmed = 0;
        _readOldest = 0;
    }
}
