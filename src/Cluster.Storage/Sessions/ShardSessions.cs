using System.Runtime.InteropServices;

namespace Cluster.Storage.Sessions;

/// <summary>
/// A shard's committed session table plus its pending writes, layered like the keys. A commit moves entries into the table in LSN order, a
/// truncation drops them, and nothing else changes the table. Costs O(1) per record and reuses its memory. A follower only queues entries;
/// the index by session is built on a leader's first lookup. Not thread-safe.
/// </summary>
internal sealed class ShardSessions(SessionTable committed)
{
    /// <summary>If Opening is known, Id may be empty until the index is built.</summary>
    private record struct Pending(Lsn Lsn, long Timestamp, Guid Id, Lsn Opening, long Sequence, int Offset, int Length);

    private record struct Indexed(long Highest, Lsn Opening, int Records);

    private const int NotKept = -1;

    private readonly Dictionary<Guid, Indexed> _index = [];
    private Pending[] _pending = new Pending[8];
    private byte[] _replies = new byte[64];
    
    /// <summary>The reply of the most recently retried pending write. Allocated on demand.</summary>
    private byte[] _found = [];
    private int _head;
    private int _count;
    private int _used;
    private bool _indexed = true;

    public SessionTable Committed { get; } = committed;

    public int PendingCount => _count;

    /// <summary>
    /// Classifies a write before it is appended, requiring consecutive sequence numbers. <paramref name="reply"/> is valid until the next
    /// call.
    /// </summary>
    public SessionVerdict Judge(SessionStamp stamp, out Lsn lsn, out ReadOnlySpan<byte> reply, out bool isKept) =>
        Judge(stamp, mayLeaveOut: false, out lsn, out reply, out isKept);

    /// <summary>
    /// With <paramref name="mayLeaveOut"/>, writes that changed nothing have no record, so gaps are accepted. The caller must ensure that
    /// the skipped writes were evaluated first.
    /// </summary>
    public SessionVerdict Judge(SessionStamp stamp, bool mayLeaveOut, out Lsn lsn, out ReadOnlySpan<byte> reply, out bool isKept)
    {
        lsn = Lsn.None;
        reply = default;
        isKept = false;
        if (stamp.Sequence <= 0)
            return SessionVerdict.Gap;
        long highest = HighestOf(stamp.Id);
        if (highest == 0 && SessionId.BirthOf(stamp.Id) <= Committed.EvictedThrough)
            return SessionVerdict.Unknown;
        if (stamp.Sequence > highest)
            return mayLeaveOut || stamp.Sequence == highest + 1 ? SessionVerdict.Append : SessionVerdict.Gap;
        bool isCommitted = Committed.TryFind(stamp, out lsn, out reply, out isKept);
        if (CollectPending(stamp, isCommitted && !lsn.IsNone, reply, ref lsn, ref isKept, out int length))
        {
            reply = _found.AsSpan(0, length);
            return SessionVerdict.Repeat;
        }

        if (isCommitted)
            return lsn.IsNone ? SessionVerdict.NothingWritten : SessionVerdict.Repeat;
        return IsBetweenPending(stamp, highest) ? SessionVerdict.NothingWritten : SessionVerdict.Unknown;
    }

    /// <summary>What the table will have once the pending writes are committed. It scans them.</summary>
    internal long NewestBirth()
    {
        long newest = Committed.NewestBirth;
        for (int i = 0; i < _count; i++)
            newest = Math.Max(newest, SessionId.BirthOf(At(i).Id));
        return newest;
    }

    /// <summary>The highest sequence that was appended, 0 if the session is not known.</summary>
    public long HighestOf(Guid id)
    {
        Index();
        return _index.TryGetValue(id, out Indexed indexed) ? indexed.Highest : Committed.HighestOf(id);
    }

    /// <summary>The record that opened the session; None if the next record must open it. Called by a leader before it appends.</summary>
    public Lsn OpeningOf(Guid id)
    {
        Index();
        return _index.TryGetValue(id, out Indexed indexed) ? indexed.Opening : Committed.Find(id)?.Opening ?? Lsn.None;
    }

    /// <summary>Tracks an appended record that carries its session id, on a leader or a follower.</summary>
    public void Appended(Lsn lsn, long timestamp, SessionStamp stamp, ReadOnlySpan<byte> reply)
    {
        if (stamp.IsPresent)
            Add(lsn, timestamp, stamp.Id, Lsn.None, stamp.Sequence, reply, reply.Length <= SessionLimits.ReplyBytesMax);
    }

    /// <summary>Tracks a stamped record that was replicated or replayed.</summary>
    public void Appended(Lsn lsn, long timestamp, in RecordStamp stamp)
    {
        _indexed = false;
        Add(lsn, timestamp, stamp.Id, stamp.Opening, stamp.Sequence, stamp.Reply, stamp.IsKept);
    }

    /// <summary>Tracks a write that this leader appended for the session opened at <paramref name="opening"/>.</summary>
    public void Appended(Lsn lsn, long timestamp, in SessionWrite write, Lsn opening) =>
        Add(lsn, timestamp, write.Stamp.Id, opening, write.Stamp.Sequence, write.Reply, write.IsKept);

    /// <summary>Everything through <paramref name="lsn"/> is committed.</summary>
    public void CommitThrough(Lsn lsn)
    {
        while (_count > 0 && At(0).Lsn <= lsn)
        {
            ref Pending first = ref At(0);
            Committed.Apply(first.Lsn, first.Timestamp, first.Id, first.Opening, first.Sequence, ReplyOf(first), first.Length != NotKept);
            if (_indexed)
                Unindex(first.Id);
            _head = (_head + 1) % _pending.Length;
            _count--;
        }

        if (_count == 0)
        {
            _used = 0;
            _index.Clear();
            _indexed = true;
        }

        Committed.Skip(lsn);
    }

    /// <summary>Drops the uncommitted writes after <paramref name="lsn"/>.</summary>
    public void TruncateAfter(Lsn lsn)
    {
        while (_count > 0 && At(_count - 1).Lsn > lsn)
            _count--;
        _index.Clear();
        _indexed = _count == 0;
        if (_count == 0)
            _used = 0;
    }

    private void Add(Lsn lsn, long timestamp, Guid id, Lsn opening, long sequence, ReadOnlySpan<byte> reply, bool isKept)
    {
        Invariant.Check(_count == 0 || lsn > At(_count - 1).Lsn, "records are appended in LSN order");
        if (_count == _pending.Length)
            Grow();
        int length = isKept ? reply.Length : 0;
        if (_used + length > _replies.Length)
            CompactReplies(length);
        int offset = _used;
        reply[..length].CopyTo(_replies.AsSpan(_used));
        _used += length;
        At(_count++) = new Pending(lsn, timestamp, id, opening, sequence, offset, isKept ? length : NotKept);
        if (_indexed)
            Index(id, lsn, opening, sequence);
    }

    private void Index(Guid id, Lsn lsn, Lsn opening, long sequence)
    {
        ref Indexed indexed = ref CollectionsMarshal.GetValueRefOrAddDefault(_index, id, out _);
        indexed = new Indexed(sequence, opening.IsNone ? lsn : opening, indexed.Records + 1);
    }

    private void Unindex(Guid id)
    {
        ref Indexed indexed = ref CollectionsMarshal.GetValueRefOrNullRef(_index, id);
        if (System.Runtime.CompilerServices.Unsafe.IsNullRef(ref indexed))
            return;
        if (--indexed.Records == 0)
            _index.Remove(id);
    }

    /// <summary>Indexes the queued entries, once per leadership or after a truncation. Ignores records of evicted sessions.</summary>
    private void Index()
    {
        if (_indexed)
            return;
        _indexed = true;
        _index.Clear();
        var opened = new Dictionary<long, Guid>();
        for (int i = 0; i < _count; i++)
        {
            ref Pending pending = ref At(i);
            if (pending.Opening.IsNone)
                opened[pending.Lsn.Value] = pending.Id;
            else if (pending.Id == Guid.Empty)
                pending.Id = opened.TryGetValue(pending.Opening.Value, out Guid id)
                    ? id
                    : Committed.FindOpening(pending.Opening)?.Id ?? Guid.Empty;
            if (pending.Id != Guid.Empty)
                Index(pending.Id, pending.Lsn, pending.Opening, pending.Sequence);
        }
    }

    private ref Pending At(int index) => ref _pending[(_head + index) % _pending.Length];

    private ReadOnlySpan<byte> ReplyOf(in Pending pending) =>
        pending.Length > 0 ? _replies.AsSpan(pending.Offset, pending.Length) : default;

    /// <summary>
    /// Appends a write's pending replies to its committed ones, as the table will. Scans all pending entries, since retries are rare.
    /// </summary>
    private bool CollectPending(
        SessionStamp stamp, bool isCommitted, ReadOnlySpan<byte> reply, ref Lsn lsn, ref bool isKept, out int length)
    {
        length = 0;
        bool found = false;
        for (int i = 0; i < _count; i++)
        {
            ref Pending pending = ref At(i);
            if (pending.Sequence != stamp.Sequence || pending.Id != stamp.Id)
                continue;
            if (!found)
            {
                found = true;
                if (_found.Length == 0)
                    _found = new byte[SessionLimits.SequenceBytesMax];
                isKept = !isCommitted || isKept;
                if (isCommitted && isKept)
                {
                    reply.CopyTo(_found);
                    length = reply.Length;
                }
            }

            lsn = pending.Lsn;
            isKept = isKept && pending.Length != NotKept && length + pending.Length <= _found.Length;
            if (!isKept)
                continue;
            ReplyOf(pending).CopyTo(_found.AsSpan(length));
            length += pending.Length;
        }

        if (!isKept)
            length = 0;
        return found;
    }

    /// <summary>
    /// Whether the session's history is known from this sequence number on: an earlier write has a record, or the next record to apply
    /// skips it.
    /// </summary>
    private bool IsBetweenPending(SessionStamp stamp, long highest)
    {
        if (highest - stamp.Sequence >= SessionLimits.Window)
            return false;
        long committed = Committed.HighestOf(stamp.Id);
        if (committed > 0 && stamp.Sequence > committed)
            return true;
        for (int i = 0; i < _count; i++)
        {
            ref Pending pending = ref At(i);
            if (pending.Id == stamp.Id)
                return committed == 0 && pending.Sequence < stamp.Sequence;
        }

        return false;
    }

    private void Grow()
    {
        var pending = new Pending[_pending.Length * 2];
        for (int i = 0; i < _count; i++)
            pending[i] = At(i);
        _pending = pending;
        _head = 0;
    }

    private void CompactReplies(int more)
    {
        int live = 0;
        for (int i = 0; i < _count; i++)
            live += Math.Max(0, At(i).Length);
        byte[] to = live + more > _replies.Length / 2 ? new byte[2 * (live + more)] : _replies;
        _used = 0;
        for (int i = 0; i < _count; i++)
        {
            ref Pending pending = ref At(i);
            if (pending.Length <= 0)
                continue;
            _replies.AsSpan(pending.Offset, pending.Length).CopyTo(to.AsSpan(_used));
            pending.Offset = _used;
            _used += pending.Length;
        }

        _replies = to;
    }
}
