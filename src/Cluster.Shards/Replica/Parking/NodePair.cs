namespace Cluster.Shards.Replica.Parking;

/// <summary>
/// The parked shards shared with one peer. Each side lists the (shard, term) pairs that it has parked. A heartbeat carries the list's hash
/// and changes, so the receiver keeps a copy. Thread-safe. Callers pass the time in µs.
/// Invariants:
/// N1 After <see cref="Leave"/> returns, no heartbeat written vouches for the shard.
/// N2 A heartbeat counts only if its hash matches the copy, so a lost heartbeat never validates an outdated list.
/// N3 It counts for a shard only if the copy has had the shard in the local term since that heartbeat or earlier.
/// N4 An echoed stamp counts for a shard only if both the original and the echoing heartbeat vouched for it. So after the stamp was sent,
/// the peer's replica made the same promise as for a message from its leader (ReplicaCore.P1, ReplicaCore.P2).
/// Nothing is persisted. A new process starts with empty lists.
/// </summary>
internal sealed partial class NodePair(Action news)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Parked> _parked = [];
    private readonly VouchedList _own = new();
    private readonly VouchedList _theirs = new();
    private readonly Dictionary<int, long> _theirsSince = [];
    private readonly List<VouchChange> _changes = [];

    /// <summary>Parked shards that the copy of the peer's list does not have in the same term.</summary>
    private int _unmatched;

    /// <summary>`news` was called and no heartbeat was written since.</summary>
    private bool _newsReported;

    /// <summary>Null while no link watches over the parked shards.</summary>
    private Action? _news = news;

    private long _stamp;
    private long _heardAt;
    private long _echoed;
    private long _returned;
    private bool _sendWhole;
    private bool _wantsWhole;

    private struct Parked
    {
        public long Term;

        /// <summary>Stamp of the first heartbeat that vouched for it; 0: none yet.</summary>
        public long FirstStamp;

        /// <summary>When the peer stopped vouching for the shard; 0 while it vouches.</summary>
        public long UnmatchedSince;

        /// <summary>Credits from an earlier period in which the peer vouched for the shard.</summary>
        public ParkedContact Kept;

        /// <summary>The list no longer has it, but its replica has not taken its credits yet.</summary>
        public bool Withdrawn;
    }

    public void Open(Action linkNews)
    {
        lock (_lock) (_news, _newsReported) = (linkNews, false);
    }

    public void Close()
    {
        lock (_lock) _news = null;
    }

    /// <summary>The shard's replica here is parked in this term. False: the link is closed, so it must not park.</summary>
    public bool Vouch(int shard, long term, long now)
    {
        Action tell;
        lock (_lock)
        {
            if (_news is null) return false;
            tell = _news;
            Forget(shard);
            bool matched = _theirs.TermOf(shard) == term;
            if (!matched) _unmatched++;
            _parked[shard] = new Parked { Term = term, UnmatchedSince = matched ? 0 : now };
            Change(shard, term);
            if (_newsReported) return true;
            _newsReported = true;
        }

        tell();
        return true;
    }

    /// <summary>The contact that heartbeats have proven so far.</summary>
    public ParkedContact Contact(int shard)
    {
        lock (_lock) return _parked.TryGetValue(shard, out var parked) ? Credits(shard, parked) : default;
    }

    /// <summary>Unparks the replica and returns the contact that heartbeats have proven so far (N1).</summary>
    public ParkedContact Leave(int shard)
    {
        lock (_lock)
        {
            if (!_parked.TryGetValue(shard, out var parked)) return default;
            var contact = Credits(shard, parked);
            Forget(shard);
            return contact;
        }
    }

    /// <summary>
    /// Stops vouching for a shard that has received a message, until its actor handles it and parks again. This lets peers detect a stuck
    /// actor.
    /// </summary>
    public void Withdraw(int shard)
    {
        lock (_lock)
        {
            if (!_parked.TryGetValue(shard, out var parked) || parked.Withdrawn) return;
            parked.Kept = Credits(shard, parked);
            parked.Withdrawn = true;
            if (parked.UnmatchedSince != 0) _unmatched--;
            parked.UnmatchedSince = 0;
            _parked[shard] = parked;
            Change(shard, 0);
        }
    }

    private void Forget(int shard)
    {
        if (!_parked.Remove(shard, out var parked)) return;
        if (parked.UnmatchedSince != 0) _unmatched--;
        if (!parked.Withdrawn) Change(shard, 0);
    }

    private void Change(int shard, long term)
    {
        _own.Set(shard, term);
        _changes.Add(new VouchChange(shard, term));
    }

    private ParkedContact Credits(int shard, in Parked parked)
    {
        if (parked.Withdrawn || _theirs.TermOf(shard) != parked.Term || _heardAt < _theirsSince[shard]) return parked.Kept;
        long echoed = parked.FirstStamp != 0 && _echoed >= parked.FirstStamp ? _echoed : 0;
        return new ParkedContact(Math.Max(parked.Kept.HeardAt, _heardAt), Math.Max(parked.Kept.EchoedAt, echoed));
    }
}
