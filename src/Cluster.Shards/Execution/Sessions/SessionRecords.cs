using System.Buffers.Binary;
using System.Globalization;
using System.Text.Unicode;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Execution.Admission;
using Cluster.Shards.Execution.Staging;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Sessions;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Execution.Sessions;

/// <summary>
/// Session writes (R11). A stamped batch is one sequence of its session. Each of its records carries the replies of the writes so far, so
/// a retry can see which commands were applied and how they were answered.
/// A batch's records are logged in command order, so a new leader has a prefix of them. On a retry:
/// - Commands with a stored reply get that reply.
/// - Other reads are evaluated again. They share no key with a later command that was applied (C75, C76).
/// - Later writes are evaluated only if no later sequence of the session was applied.
/// A new batch has a higher sequence than any that its session appended, by SessionLine.I1 and the order of forward streams.
/// Sequences that write nothing leave gaps, unless a later one writes before their reply has arrived (C77).
/// Explicit sessions (CLUSTER SESSION) may not skip one, and each leaves a record.
/// The reply to a retry waits until the whole log at its evaluation is committed. Only then can no other leader find a record of an
/// earlier attempt.
/// Replies that a stamp cannot hold go into a page (C20), which is never later in the log than the stamp that refers to it.
/// </summary>
internal sealed class SessionRecords(ShardStore store, HybridClock clock, StagedKeys staged, MemoryGate gate)
{
    /// <summary>The most bytes of replies that are stored only so that a later write need not wait. More would cost more.</summary>
    public const int KeptBytesMax = 64 << 10;

    private readonly PooledBytes _items = new();
    private readonly ByteBuffer _shortened = new();

    /// <summary>The command whose record is stamped next. A retry would reapply a session write whose record lacks its stamp.</summary>
    private int _stamped = -1;

    private Term _term;
    private WritePolicy _policy;

    public LongReplies RecentReplies { get; } = new();

    public UnrecordedReplies Unrecorded { get; } = new();

    /// <summary>Before each evaluation.</summary>
    public void Begin(Term term, WritePolicy policy) => (_term, _policy) = (term, policy);

    /// <summary>Returns the index at which a stamped batch's evaluation resumes. Commands that already have a reply are skipped.</summary>
    /// <remarks>For a retry the staged keys must be open. They interrupt it if its long replies are on disk.</remarks>
    public int Resume(CommandBatch batch, ref ReplyDependency dependency)
    {
        var sessions = store.Sessions;
        Unrecorded.Begin(batch);
        if (!batch.Attempt.IsExplicit) SettledKeys.MarkKeptReads(batch);
        if (!batch.Attempt.MayBeAppended)
        {
            if (sessions.HighestOf(batch.Stamp.Id) < batch.Stamp.Sequence) return 0;
            batch.RefuseUnanswered(ShardErrors.LeaderChanged);
            return batch.Count;
        }

        dependency = dependency.And(ReplyDependency.Look(store.LastLsn));
        switch (sessions.Judge(batch.Stamp, mayLeaveOut: !batch.Attempt.IsExplicit, out var lsn, out var reply, out bool isKept))
        {
            case SessionVerdict.Append:
                return 0;
            case SessionVerdict.Repeat:
                dependency = dependency.And(ReplyDependency.Repeat(lsn, _policy));
                return Repeat(batch, lsn, reply, isKept, isNewest: sessions.HighestOf(batch.Stamp.Id) == batch.Stamp.Sequence);
            case SessionVerdict.NothingWritten:
                SetDefinite(batch, 0, ShardErrors.LeaderChanged);
                return batch.Count;
            case SessionVerdict.Gap:
                SetGap(batch, sessions.HighestOf(batch.Stamp.Id));
                return batch.Count;
            default:
                SetUnknown(batch, Lsn.None);
                return batch.Count;
        }
    }

    /// <summary>Whether the log can hold all earlier replies that a retry could not produce again once that write is applied.</summary>
    public bool CanKeepEarlier(CommandBatch batch, int index)
    {
        if (batch.Attempt is { HasRecord: false, IsOrdered: true } && Unrecorded.LacksAnyBefore(batch)) return false;
        return !batch.Arguments.HasReadBeforeWrite || BytesToKeep(batch, index, countsWrites: false) <= KeptBytesMax;
    }

    /// <summary>C77, after the evaluation. No later batch follows a try or combined writes before their replies.</summary>
    public void CopyUnrecorded(CommandBatch batch)
    {
        if (!batch.Stamp.IsPresent || batch.Attempt.IsExplicit || batch.Attempt.LastUnrecorded is not (>= 0 and var last)) return;
        if (batch.IsCombined || batch.Arguments.IsTry(0) || batch.Owner is ForwardOrigin { IsOver: true }) return;
        _items.Reset();
        if (BytesToKeep(batch, last, countsWrites: true) <= KeptBytesMax) EncodeReplies(batch, last, KeptBytesMax);
        Unrecorded.Add(batch.Stamp, _items.Written, FitsStamp(batch));
        batch.Attempt.NoteCopy();
    }

    /// <summary>For a sealed shard, which repeats no read. Returns the first command that may go to the new shards.</summary>
    public static int RefuseRepeats(CommandBatch batch, int from)
    {
        for (; from <= batch.Attempt.AppliedThrough; from++)
            if (!batch.Replies.IsAnswered(from)) batch.Replies.SetError(from, ShardErrors.LeaderChanged);
        return from;
    }

    /// <summary>The session data for the command's record. Its reply must already be set. Valid until the next call.</summary>
    /// <remarks>It may append records, so the command's timestamp must be taken afterwards.</remarks>
    /// <param name="keys">See <see cref="MoveRepliesToPage"/>.</param>
    public SessionWrite Write(CommandBatch batch, int index, StagedKeys? keys = null)
    {
        if (!batch.Stamp.IsPresent) return default;
        if (!Unrecorded.IsEmpty && !batch.Attempt.HasRecord) RecordEarlier(batch);
        _stamped = index;
        EncodeReplies(batch, index);
        if (!FitsStamp(batch)) MoveRepliesToPage(batch, index, keys);
        return new SessionWrite(batch.Stamp, _items.Written);
    }

    /// <summary>The command's record is in the log.</summary>
    public void NoteRecord(CommandBatch batch, int index, Lsn lsn)
    {
        if (!batch.Stamp.IsPresent) return;
        Invariant.Check(_stamped == index, "R11: every record of a session's write is stamped");
        _stamped = -1;
        batch.Attempt.RecordedThrough = index;
        batch.Attempt.RecordedBytes += _items.Length;
        batch.Attempt.NewestRecord = lsn;
    }

    /// <summary>
    /// Whether another attempt of the same write arrived while this batch waited for values, on a newer stream or another connection. If
    /// so, this attempt appends nothing more. A read of an ended stream stops too, because it could see later writes of its connection.
    /// </summary>
    public bool IsOvertaken(CommandBatch batch, int from)
    {
        if (batch.Owner is ForwardOrigin { IsOver: true }) return true;
        // A batch that has not started is checked as a whole by Resume. One that only repeats reads appends nothing.
        if (from == 0 || !batch.Stamp.IsPresent || batch.Attempt.AppliedThrough == batch.Count - 1) return false;
        long highest = store.Sessions.HighestOf(batch.Stamp.Id);
        if (highest < batch.Stamp.Sequence) return !batch.Attempt.NewestRecord.IsNone;
        return highest > batch.Stamp.Sequence
            || store.Sessions.Judge(batch.Stamp, mayLeaveOut: true, out var newest, out _, out _) != SessionVerdict.Repeat
            || newest != batch.Attempt.NewestRecord;
    }

    /// <summary>Evaluated commands keep their replies. Only the other attempt knows the outcome of the rest.</summary>
    public static void Abandon(CommandBatch batch, int from)
    {
        batch.Attempt.MayBeAppended = true;
        batch.RefuseUnanswered(from, ShardErrors.LeaderChanged);
    }

    /// <summary>An explicit session must get the same reply on a retry even if nothing changed, so that reply needs a record too.</summary>
    public ReplyDependency RecordAnswers(CommandBatch batch)
    {
        int last = batch.Attempt.LastUnrecorded;
        if (last < 0) return ReplyDependency.None;
        EncodeReplies(batch, last);
        var result = store.AppendReply(_term, store.Stamp(clock), new SessionWrite(batch.Stamp, _items.Written));
        if (result.Appended)
        {
            batch.Arguments[last].AppendedLsn = result.Lsn.Value;
            batch.Attempt.RecordedThrough = last;
            return ReplyDependency.BlindWrite(result.Lsn, _policy);
        }

        for (int i = batch.Attempt.RecordedThrough + 1; i <= last; i++)
            if (batch[i].IsWrite) batch.Replies.SetError(i, ShardErrors.Of(result.Refusal));
        return ReplyDependency.None;
    }

    /// <summary>The size of the unrecorded replies through that command. The maximum if a kept read still waits for the disk.</summary>
    private static long BytesToKeep(CommandBatch batch, int through, bool countsWrites)
    {
        long bytes = 0;
        for (int i = batch.Attempt.RecordedThrough + 1; i <= through; i++)
        {
            if (batch[i].IsKept && !batch.Replies.IsAnswered(i)) return long.MaxValue;
            if (batch[i].IsKept || (countsWrites && batch[i].IsWrite)) bytes += batch.ReplyBytes(i).Length;
        }

        return bytes;
    }

    /// <summary>
    /// Before the first record of that batch. From then on no leader may evaluate an earlier sequence again, so the writes that changed
    /// nothing need their replies in the log, unless the client's node has them.
    /// Nobody waits for such a record. If it is lost, so are all later ones, and a retry is evaluated again. If it cannot be appended, a
    /// retry is rejected.
    /// </summary>
    private void RecordEarlier(CommandBatch next)
    {
        while (Unrecorded.TryTakeBefore(next, out var copy))
        {
            // Most replies have arrived at a sender that does not tell which, so its long ones are not worth a page.
            bool isWanted = copy.Bytes is not null && (copy.FitsStamp || next.Attempt.IsOrdered);
            _items.Reset();
            if (isWanted) _items.Append(copy.Bytes.AsSpan(0, copy.Length));
            Unrecorded.Release(copy);
            if (!isWanted || copy.Sequence < store.Sessions.HighestOf(next.Stamp.Id)) continue;
            if (!copy.FitsStamp && !TryMoveItemsToPage(writes: null, hasQuotes: false)) continue;
            store.AppendReply(_term, store.Stamp(clock), new SessionWrite(next.Stamp with { Sequence = copy.Sequence }, _items.Written));
        }
    }

    private void EncodeReplies(CommandBatch batch, int through, int bytesMax = SessionLimits.ReplyBytesMax)
    {
        _items.Reset();
        int before = batch.Attempt.RecordedThrough;
        for (int i = before + 1; i <= through; i++)
        {
            if (i != through && !batch.Attempt.HasAnswerToKeep(i)) continue;
            ReplyItems.Write(_items, i - before - 1, batch.ReplyTo(i), batch.ReplyBytes(i), bytesMax);
            before = i;
        }

        if (batch.Attempt.IsExplicit && through == batch.Count - 1) ReplyItems.WriteEnd(_items, batch.ReplyTo(through));
    }

    private int Repeat(CommandBatch batch, Lsn lsn, ReadOnlySpan<byte> items, bool isKept, bool isNewest)
    {
        int last = -1;
        batch.Attempt.RecordedBytes = items.Length;
        if (!isKept || !TryTakeReplies(ref items, batch, ref last) || !ReplyItems.Fits(items, batch, last))
        {
            if (batch.Attempt.IsExplicit) SetApplied(batch, lsn);
            else SetUnknown(batch, lsn);
            return batch.Count;
        }

        batch.Attempt.RecordedThrough = last;
        batch.Attempt.NewestRecord = lsn;
        batch.Attempt.AppliedThrough = isNewest ? last : batch.Count - 1;
        // A sender that does not order its batches may have let a later sequence write the keys of these reads.
        bool repeatsReads = isNewest || batch.Attempt.IsOrdered;
        for (int i = 0; i <= batch.Attempt.AppliedThrough; i++)
        {
            bool isRepeated = repeatsReads && batch[i] is { IsWrite: false, IsKept: false };
            if (!isRepeated && !batch.Replies.IsAnswered(i)) batch.Replies.SetError(i, ShardErrors.LeaderChanged);
        }

        int first = 0;
        while (first < batch.Count && batch.Replies.IsAnswered(first)) first++;
        return first;
    }

    /// <summary>Returns false if long replies are gone, or do not fit the batch or the memory.</summary>
    private bool TryTakeReplies(ref ReadOnlySpan<byte> items, CommandBatch batch, ref int last)
    {
        while (true)
        {
            if (!ReplyItems.TryTakeReference(ref items, out var lsn))
            {
                var rest = items;
                if (!ReplyItems.TryTake(ref rest, batch, ref last)) return items is [] or [ReplyItems.EndMark];
                items = rest;
                continue;
            }

            var stored = ReadReplies(lsn);
            if (stored.IsEmpty) return false;
            while (!stored.IsEmpty)
                if (!ReplyItems.TryTake(ref stored, batch, ref last)) return false;
        }
    }

    /// <summary>Empty if they are not available.</summary>
    private ReadOnlySpan<byte> ReadReplies(Lsn lsn)
    {
        var key = LongReplies.KeyOf(lsn);
        var lookup = store.Find(key);
        try
        {
            int length = lookup.Found ? lookup.ValueLength(PageKey.Bytes) : 0;
            if (length < sizeof(long) || !staged.TryBorrow(key.Span, lookup.Location, 0, length, out var page)) return default;
            long end = BinaryPrimitives.ReadInt64LittleEndian(page[^sizeof(long)..]);
            if (end == lsn.Value) return page[..^sizeof(long)];
            _items.Reset();
            return end == ~lsn.Value && staged.Quotes.TryExpand(page[..^sizeof(long)].ToArray(), lsn, _items) ? _items.Written : default;
        }
        catch (Exception e) when (e is CommandLimitException or OutOfMemoryException)
        {
            return default; // The write has run, so it must not get -OOM.
        }
    }

    /// <summary>Sets a definite error after the leader has searched its log. It is released once that log is committed.</summary>
    private static void SetDefinite(CommandBatch batch, int from, ReadOnlySpan<byte> error)
    {
        for (int i = from; i < batch.Count; i++)
            if (!batch.Replies.IsAnswered(i)) batch.Replies.SetError(i, error);
    }

    private void SetUnknown(CommandBatch batch, Lsn lsn)
    {
        batch.Replies.Clear();
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch[i].IsWrite) batch.Replies.SetUnknown(i, batch.Shard, _term.Value, lsn.Value);
            else batch.Replies.SetError(i, ShardErrors.LeaderChanged);
        }
    }

    private static void SetApplied(CommandBatch batch, Lsn lsn)
    {
        Span<byte> text = stackalloc byte[192];
        Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"APPLIED this sequence was applied before, "
            + $"shard={batch.Shard} lsn={lsn.Value}; its reply was too long to be kept, or it was a different command", out int length);
        batch.Replies.Clear();
        SetDefinite(batch, 0, text[..length]);
    }

    private static void SetGap(CommandBatch batch, long highest)
    {
        Span<byte> text = stackalloc byte[192];
        Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"SESSIONGAP nothing was applied: "
            + $"sequence {batch.Stamp.Sequence} is not the next of this session, shard={batch.Shard} next={highest + 1}", out int length);
        SetDefinite(batch, 0, text[..length]);
    }

    /// <summary>Replaces the encoded replies by a reference to a page, unless they are too long even for that.</summary>
    /// <param name="keys">Those of the command, whose record takes the page. Without them it gets a record of its own first.</param>
    private void MoveRepliesToPage(CommandBatch batch, int index, StagedKeys? keys)
    {
        int bytes = 0;
        for (int i = batch.Attempt.RecordedThrough + 1; i <= index; i++)
            bytes += batch[i].IsWrite || batch[i].IsKept ? batch.ReplyBytes(i).Length : 0;
        if (bytes > LongReplies.BytesMax || !gate.HasRoomForReply(bytes)) return;
        EncodeReplies(batch, index, LongReplies.BytesMax);
        // The client repeats a named write whenever it likes, so that reply must not depend on old values.
        if (_items.Length > LongReplies.BytesMax || !TryMoveItemsToPage(keys?.Writes, !batch.Attempt.IsExplicit && TryQuote(keys)))
            EncodeReplies(batch, index);
    }

    /// <summary>On false the encoded replies are spoiled.</summary>
    private bool TryMoveItemsToPage(StagedWrites? writes, bool hasQuotes)
    {
        var lsn = store.LastLsn.Next;
        if (!TryPutReplies(lsn, writes, hasQuotes)) return false;
        RecentReplies.Add(lsn);
        _items.Reset();
        ReplyItems.WriteReference(_items, lsn);
        return true;
    }

    private bool TryQuote(StagedKeys? keys)
    {
        if (keys is null || !keys.Quotes.TryShorten(_items.Written, _shortened)) return false;
        _items.Truncate(0);
        _items.Append(_shortened.Span);
        _shortened.Reset();
        return true;
    }

    private bool TryPutReplies(Lsn lsn, StagedWrites? writes, bool hasQuotes)
    {
        BinaryPrimitives.WriteInt64LittleEndian(_items.Reserve(sizeof(long)), hasQuotes ? ~lsn.Value : lsn.Value);
        var key = LongReplies.KeyOf(lsn);
        if (writes is null) return store.AppendPut(_term, store.Stamp(clock), session: default, key.Span, _items.Written).Appended;
        if (!writes.HasRoom(_items.Length)) return false;
        writes.IsAccepted = true;
        _items.Written.CopyTo(writes.Put(key.Span, _items.Length));
        return true;
    }

    /// <summary>After the first quarter of a sequence's bytes, the rest suffices for a reference in each remaining record.</summary>
    private bool FitsStamp(CommandBatch batch) =>
        _items.Length <= (batch.Attempt.RecordedBytes < SessionLimits.SequenceBytesMax / 4 ? SessionLimits.ReplyBytesMax : 10);
}
