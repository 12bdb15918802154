namespace Cluster.Storage.Sessions;

/// <summary>
/// The committed state of a shard's client sessions (R11): which writes were applied, and their replies. Replicated state, derived only
/// from the stamped records in LSN order, never from a clock, a setting or arrival order. Not thread-safe.
/// Invariants:
/// T1 Two tables that applied the same records up to the same LSN encode to the same bytes.
/// T2 An applied write is never mistaken for a new one. Its session is either known, with a highest sequence number at or above the
///   write's, or was created at or before <see cref="EvictedThrough"/>.
/// T3 The charged size is at most <see cref="SessionLimits.BytesMax"/>. The least recently used session is evicted first.
/// T4 Reapplying a record at or below <see cref="Through"/> changes nothing, so replay over a table from a snapshot or manifest is safe.
/// </summary>
internal sealed class SessionTable
{
    private readonly Dictionary<Guid, SessionWindow> _sessions = [];

    /// <summary>Sessions by the LSN of their opening record.</summary>
    private readonly Dictionary<long, SessionWindow> _openings = [];
    private readonly long _bytesMax;
    private SessionWindow? _oldest;
    private SessionWindow? _newest;

    public SessionTable()
        : this(SessionLimits.BytesMax)
    {
    }

    /// <summary>Overrides the size limit in tests. All replicas must use the same limit.</summary>
    internal SessionTable(long bytesMax) => _bytesMax = bytesMax;

    /// <summary>The last record applied.</summary>
    public Lsn Through { get; private set; }

    /// <summary>The cluster time of the newest record applied, µs.</summary>
    public long LogTime { get; private set; }

    /// <summary>An unknown session created at or before this time is rejected, because it may have been evicted.</summary>
    public long EvictedThrough { get; private set; }

    /// <summary>
    /// The latest creation time of any session, evicted or not. Evicting these sessions never excludes one created later.
    /// </summary>
    public long NewestBirth { get; private set; }

    public int Count => _sessions.Count;

    public long Bytes { get; private set; }

    /// <summary>
    /// Applies a committed record that carries its session id and the session's next sequence number. <paramref name="reply"/> must be
    /// derived from the record alone, and is not stored if it exceeds <see cref="SessionLimits.ReplyBytesMax"/>.
    /// </summary>
    public void Apply(Lsn lsn, long timestamp, SessionStamp stamp, ReadOnlySpan<byte> reply)
    {
        if (lsn <= Through)
            return;
        if (!stamp.IsPresent)
        {
            Pass(lsn, timestamp);
            return;
        }

        long highest = HighestOf(stamp.Id);
        Invariant.Check(highest == 0 || stamp.Sequence == highest + 1, "R11: sequences of a session are appended without gaps");
        Apply(lsn, timestamp, stamp.Id, Lsn.None, stamp.Sequence, reply, reply.Length <= SessionLimits.ReplyBytesMax);
    }

    /// <summary>Applies a committed, stamped record.</summary>
    public void Apply(Lsn lsn, long timestamp, in RecordStamp stamp) =>
        Apply(lsn, timestamp, stamp.Id, stamp.Opening, stamp.Sequence, stamp.Reply, stamp.IsKept);

    /// <summary>
    /// <paramref name="id"/> is used only if <paramref name="opening"/> is None. The record is ignored if its session was evicted after the
    /// append; the session's creation time then marks it as unknown (T2).
    /// </summary>
    internal void Apply(Lsn lsn, long timestamp, Guid id, Lsn opening, long sequence, ReadOnlySpan<byte> reply, bool isKept)
    {
        if (lsn <= Through)
            return;
        Pass(lsn, timestamp);
        SessionWindow? session;
        if (opening.IsNone)
        {
            session = Open(id, lsn, sequence);
        }
        else if (_newest is { } newest && newest.Opening == opening)
        {
            session = newest;
        }
        else if (!_openings.TryGetValue(opening.Value, out session))
        {
            return;
        }

        Invariant.Check(sequence >= session.Highest, "R11: sequences of a session are appended in their order");
        if (session != _newest)
        {
            Unlink(session);
            PushNewest(session);
        }

        session.LastUsed = LogTime;
        Bytes -= session.Bytes;
        if (sequence == session.Highest && session.Count > 0)
            session.Extend(lsn, reply, isKept);
        else
            session.AddThrough(sequence, lsn, reply, isKept);
        Bytes += session.Bytes;
        Evict(session);
    }

    /// <summary>Advances past a committed record without a session, which maintains T4.</summary>
    public void Skip(Lsn lsn)
    {
        if (lsn > Through)
            Through = lsn;
    }

    /// <summary>The highest sequence of a session; 0 if it is not known.</summary>
    public long HighestOf(Guid id) => _sessions.TryGetValue(id, out SessionWindow? session) ? session.Highest : 0;

    /// <summary>Finds the reply to a write that is still in its session's window. The LSN is None if the write left no record.</summary>
    public bool TryFind(SessionStamp stamp, out Lsn lsn, out ReadOnlySpan<byte> reply, out bool isKept)
    {
        if (_sessions.TryGetValue(stamp.Id, out SessionWindow? session))
            return session.TryFind(stamp.Sequence, out lsn, out reply, out isKept);
        lsn = Lsn.None;
        reply = default;
        isKept = false;
        return false;
    }

    internal SessionWindow? Oldest => _oldest;

    internal SessionWindow? Find(Guid id) => _sessions.GetValueOrDefault(id);

    internal SessionWindow? FindOpening(Lsn opening) => _openings.GetValueOrDefault(opening.Value);

    internal void Restore(Lsn through, long logTime, long evictedThrough)
    {
        (Through, LogTime, EvictedThrough) = (through, logTime, evictedThrough);
        NewestBirth = Math.Max(NewestBirth, evictedThrough);
    }

    internal bool TryRestore(SessionWindow session)
    {
        if (!_sessions.TryAdd(session.Id, session) || (!session.Opening.IsNone && !_openings.TryAdd(session.Opening.Value, session)))
            return false;
        NewestBirth = Math.Max(NewestBirth, SessionId.BirthOf(session.Id));
        PushNewest(session);
        Bytes += session.Bytes;
        return true;
    }

    private void Pass(Lsn lsn, long timestamp)
    {
        Through = lsn;
        // Timestamps from the future have been corrected. Shift every session so that it keeps its age.
        for (var session = timestamp < LogTime ? _oldest : null; session is not null; session = session.Newer)
            session.LastUsed = Math.Max(0, session.LastUsed - (LogTime - timestamp));
        LogTime = timestamp;
    }

    private SessionWindow Open(Guid id, Lsn lsn, long sequence)
    {
        if (!_sessions.TryGetValue(id, out SessionWindow? session))
        {
            // A sequence number above 1 means that the session was evicted or its earlier writes left no record. They stay unknown.
            session = new SessionWindow(id);
            session.Begin(sequence - 1);
            _sessions.Add(id, session);
            NewestBirth = Math.Max(NewestBirth, SessionId.BirthOf(id));
            PushNewest(session);
            Bytes += session.Bytes;
        }
        else if (!session.Opening.IsNone)
        {
            _openings.Remove(session.Opening.Value);
        }

        session.Opening = lsn;
        _openings.Add(lsn.Value, session);
        return session;
    }

    /// <summary>Never evicts the session that has just written, because T2 needs its window.</summary>
    private void Evict(SessionWindow current)
    {
        while (_oldest is { } oldest && oldest != current && (oldest.LastUsed < LogTime - SessionLimits.IdleMicros || Bytes > _bytesMax))
        {
            Unlink(oldest);
            _sessions.Remove(oldest.Id);
            if (!oldest.Opening.IsNone)
                _openings.Remove(oldest.Opening.Value);
            Bytes -= oldest.Bytes;
            EvictedThrough = Math.Max(EvictedThrough, SessionId.BirthOf(oldest.Id));
        }
    }

    private void PushNewest(SessionWindow session)
    {
        session.Older = _newest;
        if (_newest is not null)
            _newest.Newer = session;
        else
            _oldest = session;
        _newest = session;
    }

    private void Unlink(SessionWindow session)
    {
        if (session.Older is { } older)
            older.Newer = session.Newer;
        else
            _oldest = session.Newer;
        if (session.Newer is { } newer)
            newer.Older = session.Older;
        else
            _newest = session.Older;
        session.Older = session.Newer = null;
    }
}
