using Cluster.Shards.Status;
using Cluster.Storage.Store;

namespace Cluster.Shards.Replica;

/// <summary>Tracks how old the state is that a follower shows to READONLY reads.</summary>
/// <remarks>
/// Invariant: this replica shows everything that its leader had committed at the fresh time, measured on the local monotonic clock.
/// The fresh time is when a pull was sent, not when its reply arrived. So neither a slow link nor a paused process makes it younger.
/// For a parked shard it is when the newest heartbeat was sent that the leader's node echoed.
/// A new leader's replies count only after it has committed a record of its own term.
/// A deposed leader steps down within an election timeout. The state may be older than reported by that much.
/// Nothing is durable: after a start the age is unknown until the first reply.
/// </remarks>
internal sealed class Freshness(ShardStore store, ReplicaCore core, ShardCell cell, Guid self)
{
    private (long Number, long SentAt) _pull;

    /// <summary>Replies that are sent ahead have the numbers of older pulls. No reply has reached this one's number yet.</summary>
    private (long Number, long SentAt) _timed;

    private long _freshAt;
    private Guid? _lastLeader;

    /// <summary>The oldest commit LSN of the leader that is not reached here yet. AskedAt is 0 if there is none.</summary>
    private (Lsn Commit, long AskedAt) _awaited;

    /// <summary>
    /// False for a replica that started empty or as a learner, until it has been fresh once or has led.
    /// A partial copy is not an old state of the shard, so READONLY reads go to the leader meanwhile. So they do while a reader resyncs.
    /// </summary>
    public bool IsComplete
    {
        get => field && !(cell.IsStale && core.Leader is not null && core.Configuration.IsReader(self));
        private set;
    } = !store.LastLsn.IsNone && (core.Configuration.IsVoter(self, Math.Abs(core.Incarnation)) || core.IsEstablishedReader);

    /// <summary>The leader that the age refers to.</summary>
    public Guid? Leader => core.Leader ?? _lastLeader;

    /// <summary>In µs; null if unknown.</summary>
    public long? AgeAt(long now) => _freshAt == 0 ? null : Math.Max(0, now - _freshAt);

    public void BeginLeading() => IsComplete = true;

    public void PullSent(long number, long now)
    {
        _pull = (number, now);
        if (_timed.SentAt == 0) _timed = _pull;
    }

    /// <summary>When the pull was sent; 0 if the reply is outdated or not from the leader. Call it before the core sees it.</summary>
    public long AskedAt(Guid from, in PullAnswer answer)
    {
        if (answer.Outcome != PullOutcome.Records || from != core.Leader || answer.Term != core.Term) return 0;
        bool isOlder = answer.IsAhead && answer.Number >= _timed.Number && answer.Number < _pull.Number;
        long askedAt = answer.Number == _pull.Number ? _pull.SentAt : isOlder ? _timed.SentAt : 0;
        if (askedAt != 0) _timed.SentAt = 0;
        return askedAt;
    }

    public void Answered(Lsn commit, long askedAt)
    {
        if (askedAt == 0) return;
        _lastLeader = Leader;
        if (store.CommitLsn >= commit) Reached(commit, askedAt);
        else if (_awaited.AskedAt == 0) _awaited = (commit, askedAt);
    }

    public void CommitAdvanced()
    {
        if (_awaited.AskedAt == 0 || store.CommitLsn < _awaited.Commit) return;
        Reached(_awaited.Commit, _awaited.AskedAt);
        _awaited = default;
    }

    public void WasFreshAt(long time)
    {
        IsComplete = true;
        cell.FreshAt = _freshAt = Math.Max(_freshAt, time);
    }

    private void Reached(Lsn commit, long askedAt)
    {
        var newest = store.Terms.Last;
        if (newest.Term == core.Term && newest.First <= commit) WasFreshAt(askedAt);
    }
}
