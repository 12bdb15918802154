namespace Cluster.Replication.Leading;

/// <summary>
/// The two timeouts after which a leader gives way: no majority responds (Raft's check-quorum), or its own disk stays behind the commit
/// LSN (R6). Both serve availability alone. No commit, read or lease depends on them.
/// </summary>
internal sealed class LeaderHealth(LocalReplica replica, ProgressTracker tracker, long electedAt)
{
    private readonly ReplicaSettings _settings = replica.Settings;
    private readonly ReplicaLog _log = replica.Log;

    /// <summary>The election, or the last unparking. The members had no reason to respond before.</summary>
    private long _activeSince = electedAt;

    /// <summary>When the owner last resumed after a stall.</summary>
    private long _resumedAt = long.MinValue;

    /// <summary>A commit LSN that the leader's disk has not reached yet, or none.</summary>
    private Lsn _flushTarget;

    private long _flushTargetSince;

    /// <summary>When the newest stamp that a majority has echoed is a whole election timeout old.</summary>
    public long QuorumLostAt
    {
        get
        {
            if (replica.IsSoleVoter)
                return long.MaxValue;
            long heardAt = Math.Max(_activeSince, tracker.MajorityEcho);
            return Math.Max(heardAt + _settings.ElectionTimeoutMicros, _resumedAt + 2 * _settings.HeartbeatMicros);
        }
    }

    /// <summary>When the leader's disk has lagged for too long. MaxValue while it has every committed record.</summary>
    public long DiskBehindAt => _flushTarget.IsNone ? long.MaxValue : _flushTargetSince + _settings.FlushLagMicrosMax + 1;

    public bool IsDiskBehind(long now) => !_flushTarget.IsNone && now - _flushTargetSince > _settings.FlushLagMicrosMax;

    public void Unparked(long now) => _activeSince = Math.Max(_activeSince, now);

    /// <summary>Allows the members two more heartbeats. Returns false if no majority has responded since it last did so.</summary>
    public bool TryExcuseStall(long now)
    {
        if (tracker.MajorityEcho <= _resumedAt)
            return false;
        _resumedAt = now;
        return true;
    }

    /// <summary>The commit LSN or the flushed LSN may have risen.</summary>
    public void WatchDisk(long now)
    {
        if (_log.Flushed >= _log.Commit)
        {
            _flushTarget = Lsn.None;
        }
        else if (_log.Flushed >= _flushTarget)
        {
            _flushTarget = _log.Commit;
            _flushTargetSince = now;
        }
    }
}
