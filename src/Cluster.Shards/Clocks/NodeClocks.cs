using System.Collections.Immutable;
using Cluster.Storage.Time;

namespace Cluster.Shards.Clocks;

/// <summary>
/// Keeps this node's <see cref="HybridClock"/> on the time that the nodes agree on (docs/design/time.md). No I/O. Any thread; one per
/// process.
///
/// Invariants:
/// K2. A node learns cluster time from its own past on this boot, from a peer that knows it, or from a majority of wall clocks.
///     Until then it leads nothing.
/// K3. From then on a wall clock moves cluster time by no more than the permitted skew at once. A larger step of a majority becomes
///     a leap of the time of day. A larger step of a minority changes nothing.
/// K4. Cluster time is corrected by more than that only to the time of a peer, and only where a majority of wall clocks supports it.
/// A crash loses the leaps since the last <see cref="State"/> that was saved. Peers and clock records bring them back.
/// </summary>
internal sealed class NodeClocks(HybridClock hybrid, long process)
{
    /// <summary>A leap or a verdict must last this long, so that every peer is heard in between.</summary>
    public const long HoldMicros = 1_500_000;

    /// <summary>A node that starts waits this long for a majority of all nodes, and for quick round trips.</summary>
    private const long PatienceMicros = 20_000_000;

    private const long QuickMicros = 500_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<Guid, PeerClock> _peers = [];
    private readonly ClockVote _vote = new(hybrid.SkewMax);
    private ImmutableArray<Guid> _nodes = [];
    private ImmutableArray<Guid> _metaVoters = [];
    private Guid _self;
    private long _begunAt;

    /// <summary>The last cluster time that this node remembers from an earlier boot.</summary>
    private long _remembered;

    /// <summary>Cluster time was read from wall clocks alone, and no leap has followed.</summary>
    private bool _founded;

    private long? _unsupportedSince;
    private (ClockVerdict Verdict, long Since) _seen;
    private volatile ClockVerdict _verdict;
    private volatile bool _agreed;

    public HybridClock Hybrid => hybrid;

    /// <summary>The operator vouches for the wall clock: a node that finds no majority at its start goes by it.</summary>
    public bool TrustsOwnClock { get; init; }

    /// <summary>K2.</summary>
    public bool IsAgreed => _agreed;

    public ClockVerdict Verdict => _verdict;

    public bool IsWrong => _verdict == ClockVerdict.Wrong;

    internal bool IsFounded => _founded;

    /// <summary>What to save; null before cluster time is known.</summary>
    public ClockState? State(Guid boot)
    {
        lock (_lock)
        {
            long now = hybrid.Steady;
            return _agreed ? new ClockState(boot, now, now + hybrid.Offset, hybrid.Leaps) : null;
        }
    }

    /// <summary>Restores the state of an earlier process. Must be called first.</summary>
    public void Restore(ClockState saved, Guid boot)
    {
        lock (_lock)
        {
            bool sameBoot = boot != Guid.Empty && boot == saved.Boot && saved.Steady <= hybrid.Steady;
            hybrid.Set(sameBoot ? saved.Time - saved.Steady : hybrid.Offset - saved.Leaps.Sum, saved.Leaps);
            (_remembered, _agreed) = (saved.Time, sameBoot);
        }
    }

    /// <summary>A replica has opened with this clock record. It stands in for a saved state that is missing, as after a restore.</summary>
    /// <param name="lastTime">The cluster time of the replica's last record.</param>
    public void Restore(ClockRecord record, long lastTime)
    {
        lock (_lock)
        {
            if (record.Epoch <= hybrid.Leaps.Epoch || (_agreed && !_founded)) return;
            long timeOfDay = hybrid.Offset + hybrid.Leaps.Sum;
            _remembered = Math.Max(_remembered, lastTime);
            var leaps = new ClockLeaps(record.Epoch, -record.ExpiryOffset);
            if (_agreed) Found(timeOfDay, leaps, _remembered, hybrid.Steady);
            else hybrid.Set(timeOfDay - leaps.Sum, leaps);
        }
    }

    /// <summary>Names the nodes whose clocks count.</summary>
    public void SetNodes(Guid self, ImmutableArray<Guid> nodes, ImmutableArray<Guid> metaVoters)
    {
        lock (_lock)
        {
            if (_nodes.IsEmpty) _begunAt = hybrid.Steady;
            (_self, _nodes, _metaVoters) = (self, nodes, metaVoters);
            foreach (var gone in _peers.Keys.Except(nodes).ToArray()) _peers.Remove(gone);
            Decide();
        }
    }

    /// <summary>To be called several times a second.</summary>
    public void Tick()
    {
        lock (_lock) Decide();
    }

    public ClockReading ReadingFor(Guid node)
    {
        lock (_lock)
        {
            var peer = PeerOf(node);
            long wall = OwnWall().Middle;
            long now = hybrid.Steady;
            var flags = (_agreed ? ClockFlags.Agreed : 0) | (peer.IsMeasured ? 0 : ClockFlags.WantsAnswer);
            return new ClockReading(
                flags, process, now, now + wall, _agreed ? now + hybrid.Offset : _remembered, hybrid.Leaps, hybrid.NewestBirth,
                peer.Reading?.Process ?? 0, peer.Reading?.Steady ?? 0, now - peer.HeardAt);
        }
    }

    public void Heard(Guid node, ClockReading reading)
    {
        lock (_lock)
        {
            PeerOf(node).Take(reading, process, hybrid.Steady);
            hybrid.ObserveBirth(reading.NewestBirth);
            if (!_agreed) Decide();
            else if (reading.IsAgreed && reading.Leaps.IsNewerThan(hybrid.Leaps)) Follow(reading.Leaps);
        }
    }

    /// <summary>The peer's wall clock minus the local one, beyond what network delay explains, µs.</summary>
    public long SkewOf(Guid node)
    {
        lock (_lock)
        {
            var peer = PeerOf(node);
            long own = OwnWall().Middle;
            long now = hybrid.Steady;
            return peer.IsFresh(now) ? peer.Wall(now).Nearest(own) - own : 0;
        }
    }

    private PeerClock PeerOf(Guid node) => _peers.TryGetValue(node, out var peer) ? peer : _peers[node] = new PeerClock();

    /// <summary>The wall clock minus the steady clock. It retries if the thread was preempted between the two reads.</summary>
    private Interval OwnWall()
    {
        for (int attempt = 0; ; attempt++)
        {
            long before = hybrid.Steady;
            long wall = hybrid.MachineWall;
            var own = new Interval(wall - hybrid.Steady, wall - before);
            if (own.Width <= 20 || attempt == 3) return own;
        }
    }

    private void Decide()
    {
        if (_nodes.IsEmpty) return;
        long own = OwnWall().Nearest(hybrid.Offset + hybrid.Leaps.Sum);
        long now = hybrid.Steady;
        bool waited = now - _begunAt >= HoldMicros;
        long? winner = Vote(_nodes, own, now);
        // Nodes that are gone but not forgotten must not keep the others from starting.
        if (!_vote.HasQuorum && now - _begunAt >= PatienceMicros) winner = Vote(_metaVoters, own, now);

        var verdict = winner is null && _vote.HasQuorum ? ClockVerdict.Doubtful
            : _vote.Refutes(own) ? ClockVerdict.Wrong
            : ClockVerdict.Trusted;
        if (verdict != _seen.Verdict) _seen = (verdict, now);
        // A node that has just started has no earlier verdict to keep.
        if (verdict == ClockVerdict.Trusted ? winner == own : now - _seen.Since >= HoldMicros || (!waited && winner is not null))
            _verdict = verdict;

        if (!_agreed) Learn(winner ?? (TrustsOwnClock && waited ? own : null), own, now);
        if (_agreed) Keep(winner, own, now);
    }

    private long? Vote(ImmutableArray<Guid> nodes, long own, long now)
    {
        _vote.Begin(nodes.Length);
        foreach (var node in nodes)
        {
            if (node == _self) _vote.Add(new Interval(own, own), own);
            else if (_peers.TryGetValue(node, out var peer) && Counts(peer, now)) _vote.Add(peer.Wall(now), peer.WallEstimate);
        }

        return _vote.Winner(own);
    }

    /// <summary>The first round trips of a process are slow, and would let a wrong clock pass for a right one.</summary>
    private bool Counts(PeerClock peer, long now) =>
        peer.IsFresh(now) && (_agreed || peer.Wall(now).Width <= QuickMicros || now - _begunAt >= PatienceMicros);

    /// <summary>K2.</summary>
    private void Learn(long? timeOfDay, long own, long now)
    {
        var leaps = hybrid.Leaps;
        long remembered = _remembered;
        foreach (var peer in _peers.Values)
        {
            if (!peer.IsFresh(now)) continue;
            var reading = peer.Reading!;
            if (reading.Leaps.IsNewerThan(leaps)) leaps = reading.Leaps;
            remembered = Math.Max(remembered, reading.Time);
            if (!reading.IsAgreed) continue;
            // The local wall clock is the better estimate, unless the measurement rules it out.
            var measured = peer.Time(now);
            hybrid.Set(measured.Distance(own - leaps.Sum) == 0 ? own - leaps.Sum : measured.Middle, leaps);
            _agreed = true;
            return;
        }

        if (timeOfDay is { } agreed) Found(agreed, leaps, remembered, now);
    }

    /// <summary>No running clock knows how long the cluster was down. Takes the shortest time that the wall clocks allow.</summary>
    private void Found(long timeOfDay, ClockLeaps leaps, long remembered, long now)
    {
        long downtime = now + timeOfDay - leaps.Sum - remembered;
        // The wall clocks went back while the cluster was down.
        if (downtime < -2 * hybrid.SkewMax) leaps = leaps.Add(downtime);
        // They had gone back before, and may have been set right since.
        else if (leaps.Sum < -hybrid.SkewMax && downtime + leaps.Sum >= -2 * hybrid.SkewMax) leaps = leaps.Add(-leaps.Sum);
        hybrid.Set(timeOfDay - leaps.Sum, leaps);
        _agreed = _founded = true;
    }

    /// <summary>K3, K4.</summary>
    private void Keep(long? winner, long own, long now)
    {
        var leaps = hybrid.Leaps;
        long timeOfDay = hybrid.Offset + leaps.Sum;
        long step = (winner ?? own) - timeOfDay;
        bool isDrift = Math.Abs(step) <= hybrid.SkewMax;
        if (isDrift) hybrid.Set(hybrid.Offset + step, leaps);
        if (isDrift || winner is null || _vote.Supports(timeOfDay))
        {
            _unsupportedSince = null;
            return;
        }

        foreach (var peer in _peers.Values)
        {
            if (!peer.IsFresh(now) || !peer.Reading!.IsAgreed || peer.Reading.Leaps != leaps) continue;
            if (peer.Time(now).Distance(hybrid.Offset + step) > hybrid.SkewMax) continue;
            hybrid.Set(hybrid.Offset + step, leaps);
            _unsupportedSince = null;
            return;
        }

        _unsupportedSince ??= now;
        if (_nodes.Length == 1 || now - _unsupportedSince >= HoldMicros) Follow(leaps.Add(step));
    }

    private void Follow(ClockLeaps leaps)
    {
        hybrid.Set(hybrid.Offset, leaps);
        (_founded, _unsupportedSince) = (false, null);
    }
}
