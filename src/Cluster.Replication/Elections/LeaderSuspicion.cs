namespace Cluster.Replication.Elections;

/// <summary>
/// Decides when a closed connection releases a voter from the wait of R2. Only a lease needs that wait for safety, so the leader must
/// have said how much it needs. Leases of earlier terms ended before its election. Nothing is durable: a restarted replica
/// waits.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaSettings settings)
{
    /// <summary>A connection that closes again within this many election timeouts is flapping, unless its peer has restarted.</summary>
    private const int FlapTimeouts = 10;

    private readonly Dictionary<Guid, (long First, long Last)> _closings = [];
    private readonly Dictionary<Guid, long> _processes = [];
    private (Term Term, long Micros) _needed;

    /// <summary>By then the promises of the other voters have ended too, if the leader is dead.</summary>
    private long _allReleasedAt;

    /// <summary>When the voter is released, µs. Null again once it hears a leader.</summary>
    public long? ReleasedAt { get; private set; }

    /// <summary>The leader of that term relies on a voter for this long after their last contact.</summary>
    public void LeaderNeeds(Term term, long promiseMicros) => _needed = (term, promiseMicros);

    public void LeaderHeard() => ReleasedAt = null;

    /// <summary>Another process than before proves that the earlier closings were true hints.</summary>
    public void Linked(Guid peer, long process)
    {
        if (!_processes.TryGetValue(peer, out long earlier) || earlier != process) _closings.Remove(peer);
        _processes[peer] = process;
    }

    /// <summary>Returns true if that releases the voter, now or at the end of its promise.</summary>
    public bool Closed(Guid peer, bool isLeader, Term term, long heardLeaderAt, long now)
    {
        long timeout = settings.ElectionTimeoutMicros;
        long first = _closings.TryGetValue(peer, out var seen) && now - seen.Last < FlapTimeouts * timeout ? seen.First : now;
        _closings[peer] = (first, now);

        // A dead peer's last frames may be handled after the first report, which then comes once more.
        bool flaps = now - first > timeout / 8;
        if (!isLeader || flaps || term != _needed.Term) return false;
        long promise = _needed.Micros;
        ReleasedAt = heardLeaderAt + promise;
        _allReleasedAt = now + promise;
        return true;
    }

    /// <summary>Pre-votes are repeated soon. The intervals double only once all voters should be released.</summary>
    public long Shorten(long pause, long now) =>
        ReleasedAt is null ? pause : Math.Min(pause, Math.Max(settings.ElectionTimeoutMicros / 32, now - _allReleasedAt));
}
