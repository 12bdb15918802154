namespace Cluster.Replication;

/// <summary>
/// Decides whether a closed connection releases a voter from the wait of R2. Only a lease needs that wait for safety, so the leader must
/// have said that it has none. Leases of earlier terms ended before its election. Nothing is durable: a restarted replica waits.
/// </summary>
internal sealed class LeaderSuspicion(ReplicaSettings settings)
{
    /// <summary>A connection that closes again within this many election timeouts is flapping, unless its peer has restarted.</summary>
    private const int FlapTimeouts = 10;

    private readonly Dictionary<Guid, (long First, long Last)> _closings = [];
    private readonly Dictionary<Guid, long> _processes = [];
    private Term _termWithoutLease;

    /// <summary>When the voter was released, µs. Null again once it hears a leader.</summary>
    public long? Since { get; private set; }

    public void LeaderHasNoLease(Term term) => _termWithoutLease = term;

    public void LeaderHeard() => Since = null;

    /// <summary>Another process than before proves that the earlier closings were true hints.</summary>
    public void Linked(Guid peer, long process)
    {
        if (!_processes.TryGetValue(peer, out long earlier) || earlier != process) _closings.Remove(peer);
        _processes[peer] = process;
    }

    /// <summary>Returns true if that releases the voter.</summary>
    public bool Closed(Guid peer, bool isLeader, Term term, long now)
    {
        long timeout = settings.ElectionTimeoutMicros;
        long first = _closings.TryGetValue(peer, out var seen) && now - seen.Last < FlapTimeouts * timeout ? seen.First : now;
        _closings[peer] = (first, now);

        // A dead peer's last frames may be handled after the first report, which then comes once more.
        bool flaps = now - first > timeout / 8;
        bool mayHaveLease = term != _termWithoutLease && settings.Planted != PlantedBug.HintHonouredUnderLease;
        if (!isLeader || flaps || mayHaveLease) return false;
        Since = now;
        return true;
    }

    /// <summary>The other voters are released within moments, so pre-votes are repeated soon, at doubling intervals.</summary>
    public long Shorten(long pause, long now) =>
        Since is { } since ? Math.Min(pause, Math.Max(settings.ElectionTimeoutMicros / 32, now - since)) : pause;
}
