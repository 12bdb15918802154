namespace Cluster.Replication.Following;

/// <summary>
/// Numbers a follower's pulls, and decides by a reply's number whether the follower may still use it (R4). Replies may be lost, duplicated
/// and reordered.
/// Invariants:
/// I1. At most one pull is outstanding. Numbers only rise, and their upper half is drawn at each start, so no earlier run's reply fits.
/// I2. A reply fits only if the leader has matched the log at the pull of that number, and only its replies have changed the log since.
/// </summary>
internal sealed class PullSequence(ReplicaSettings settings, ulong run)
{
    /// <summary>Every pull from this number on has continued the one before it.</summary>
    private long _continuesFrom;

    /// <summary>The last pull has timed out, so the next one repeats it.</summary>
    private bool _repeats;

    /// <summary>Every pull after this number has repeated the one before it.</summary>
    private long _repeatsFrom;

    /// <summary>The number of the newest pull.</summary>
    public long Number { get; private set; } = (long)(run & 0x7FFF_FFFF) << 32;

    public bool IsOutstanding { get; private set; }

    /// <summary>The outstanding pull is not sent yet (R26). Like any other, it times out and takes replies that are sent ahead.</summary>
    public bool IsUnsent { get => field && IsOutstanding; private set; }

    /// <summary>The newest pull continues the one before it.</summary>
    public bool Continues => _continuesFrom <= Number;

    /// <summary>When the outstanding pull is repeated.</summary>
    public long ExpiresAt { get; private set; }

    /// <summary>The last reply was used, so the next pull may continue the leader's window.</summary>
    public bool MayContinue { get; set; }

    /// <summary>Begins the next pull.</summary>
    public void Begin(long now)
    {
        Number++;
        IsOutstanding = true;
        IsUnsent = true;
        ExpiresAt = now + settings.PullTimeoutMicros;
        if (!_repeats)
            _repeatsFrom = Number;
        if (!MayContinue)
            _continuesFrom = Number + 1;
        MayContinue = false;
        _repeats = false;
    }

    public void Sent() => IsUnsent = false;

    /// <summary>The outstanding pull is answered or given up.</summary>
    public void End() => IsOutstanding = false;

    /// <summary>The next pull is unrelated to those before it.</summary>
    public void Reset()
    {
        IsOutstanding = false;
        MayContinue = false;
        _repeats = false;
    }

    /// <summary>Returns true if the pull has timed out. It or its reply is lost, or still on its way.</summary>
    public bool TryExpire(long now)
    {
        if (!IsOutstanding || now < ExpiresAt)
            return false;
        IsOutstanding = false;
        _repeats = true;
        return true;
    }

    /// <inheritdoc cref="ReplicaCore.AnswerArrives"/>
    public void AnswerArrives(long number, long now)
    {
        if (IsOutstanding && number <= Number && number >= Math.Min(_continuesFrom, _repeatsFrom))
            ExpiresAt = now + settings.PullTimeoutMicros;
    }

    /// <summary>It answers the newest pull, or was sent ahead in the window that the newest pull continues.</summary>
    public bool Awaits(in PullAnswer answer) =>
        IsOutstanding && answer.Number <= Number && answer.Number >= (answer.IsAhead ? _continuesFrom : Number);

    /// <summary>
    /// It has the records for a pull that the newest one only repeats. On a link that many shards share, every reply may take longer than
    /// the timeout. The log has not changed since that pull, so the leader's match still holds.
    /// </summary>
    public bool IsOverdue(in PullAnswer answer) =>
        IsOutstanding && !answer.IsAhead && answer.Number >= _repeatsFrom && answer.Number < Number
        && answer.Outcome == PullOutcome.Records && (answer.Last > answer.After || answer.PartTotal > 0);
}
