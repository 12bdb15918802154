namespace Cluster.Replication.Leading;

/// <summary>
/// The replies that a leader has sent to one member and that no pull has confirmed yet (R4). They may hold what the member takes in two
/// round trips, so shards that share a link also share its rate. Only progress depends on the window.
/// </summary>
internal sealed class PullWindow(ReplicaSettings settings)
{
    /// <summary>On a shorter path new records wait for the next pull, which gathers them into fewer messages.</summary>
    private const long LongPathMicros = 10_000;

    /// <summary>Election timeouts after which the shortest round trip is forgotten, because a path may get longer.</summary>
    private const int RoundTripTimeouts = 8;

    private readonly Queue<(Lsn Last, int PartOffset, long Sent)> _replies = new();
    private readonly Credit _credit = new(Math.Max(2, settings.AnswerBytesMax / 4), settings.WindowBytesMax, 0);
    private long _roundTripMicros;
    private long _roundTripAt = MemberProgress.NeverSent;

    /// <summary>The stamp of the reply whose records are being read, or 0.</summary>
    private long _reading;

    /// <summary>The last reply has left records behind.</summary>
    private bool _isBehind;

    private bool _isOpen;

    /// <summary>The stamp of the last reply that has deferred a pull. Its echo waits for a disk, so it times no round trip.</summary>
    private long _deferringStamp;

    /// <summary>Whether the next records may be sent without a pull.</summary>
    public bool HasRoom => _isOpen && _reading == 0 && (StandsInForPull || (_credit.HasRoom && (_isBehind || IsLong)));

    /// <summary>The last reply has deferred the next pull, so one more may be sent without it (R26).</summary>
    public bool StandsInForPull { get; private set; }

    public long RoundTripMicros => _roundTripMicros;

    private bool IsLong => _roundTripMicros >= LongPathMicros;

    /// <summary>A long link opens slowly. A reply of the full size would take it so many round trips that the pull times out.</summary>
    public int Fit(int bytes) => IsLong ? (int)Math.Min(bytes, _credit.Limit / 2) : bytes;

    public void Echoed(long stamp, long now)
    {
        if (stamp == _deferringStamp) return;
        if (now - stamp > _roundTripMicros && now - _roundTripAt < RoundTripTimeouts * settings.ElectionTimeoutMicros) return;
        (_roundTripMicros, _roundTripAt) = (Math.Max(0, now - stamp), now);
        _credit.BudgetMicros = _roundTripMicros + Math.Min(_roundTripMicros, settings.HeartbeatMicros);
    }

    /// <summary>Confirms the replies before the pull. Returns false if a later one is on its way, so that the pull needs none.</summary>
    /// <param name="end">Where the replies so far end.</param>
    public bool Take(in Pull pull, (Lsn Last, int PartOffset) end, long now)
    {
        var position = (pull.After, pull.PartOffset);
        _isOpen = pull.Continues;
        StandsInForPull = false;
        long confirmed = _credit.Spent - _credit.Owed;
        while (_replies.TryPeek(out var reply) && (!_isOpen || position.CompareTo((reply.Last, reply.PartOffset)) >= 0))
            confirmed = _replies.Dequeue().Sent;
        _credit.RepayTo(confirmed, now);
        if (!_isOpen) _credit.Reset();
        if (_isOpen && (_replies.Count > 0 || (_reading != 0 && position == end))) return false;
        _reading = 0;
        return true;
    }

    /// <summary>The member's log does not continue in the leader's.</summary>
    public void Close() => _isOpen = false;

    public void Reads(in PullAnswer answer)
    {
        _reading = answer.SentAt;
        StandsInForPull = false;
    }

    /// <summary>For the reply that was just added. False if the member takes no reply ahead, or gets many on a long path.</summary>
    public bool TryStandInForPull(in PullAnswer answer)
    {
        if (!_isOpen || IsLong) return false;
        _deferringStamp = answer.SentAt;
        StandsInForPull = true;
        return true;
    }

    /// <summary>Returns false if the member has asked for other records since that reply was begun.</summary>
    public bool TryAdd(in PullAnswer answer, int bytes, long now)
    {
        if (answer.SentAt != _reading) return false;
        (_reading, _isBehind) = (0, answer.Last < answer.Head);
        _credit.Spend(bytes, now);
        _replies.Enqueue((answer.Last, answer.NextPartOffset, _credit.Spent));
        return true;
    }
}
