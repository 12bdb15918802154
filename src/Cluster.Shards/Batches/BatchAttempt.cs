using Cluster.Shards.Batches.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches;

/// <summary>
/// What a <see cref="CommandBatch"/> must remember from one attempt to the next. A leader may fail after it has appended the batch, so the
/// batch is sent again. Its stamp makes it one write of a session, which lets the next leader find it and not apply it twice (R11).
/// </summary>
internal sealed class BatchAttempt(CommandBatch batch)
{
    /// <summary>For an unstamped batch: the sequence of its connection's preceding write.</summary>
    private long _behind;

    /// <summary>Its newest number from <see cref="Batches.Sessions.DispatchOrder"/>, or 0.</summary>
    private long _dispatch;

    private bool _isRetry;
    private bool _followsLaterWrite;

    public ConnectionSession? Session { get; set; }

    public SessionStamp Stamp { get; set; }

    /// <summary>
    /// The client chose the session and sequence (CLUSTER SESSION). Every such sequence leaves a record, and may be retried at any time,
    /// even after its reply.
    /// </summary>
    public bool IsExplicit { get; set; }

    /// <summary>
    /// An earlier attempt may have appended the batch. Its writes may only get their result, UNKNOWN, or the verdict of a leader that has
    /// searched for them.
    /// </summary>
    public bool MayBeAppended { get; set; }

    /// <summary>The term of the last attempt that is known of and may have appended, 0 if there is none.</summary>
    public long EarlierTerm { get; set; }

    /// <summary>The last command whose reply a record of this batch carries, -1 for none.</summary>
    public int RecordedThrough { get; set; } = -1;

    /// <summary>That record may have only replies.</summary>
    public bool HasRecord => RecordedThrough >= 0;

    /// <summary>The last write whose reply no record carries, -1 for none. It has changed nothing.</summary>
    public int LastUnrecorded
    {
        get
        {
            for (int i = batch.Count - 1; i > RecordedThrough; i--)
                if (HasAnswerToKeep(i)) return i;
            return -1;
        }
    }

    /// <summary>The bytes of replies in the stamps of its records.</summary>
    public int RecordedBytes { get; set; }

    /// <summary>The newest record of its sequence that this evaluation has found or appended; none if there is none.</summary>
    public Lsn NewestRecord { get; set; }

    /// <summary>
    /// The batch only reads, and a later write of its connection has completed. Evaluating it now would see that write (C3 of
    /// <see cref="ConnectionSession"/>).
    /// </summary>
    public bool IsOvertaken => !Stamp.IsPresent && Session is { } session && session.AnsweredOf(batch.Shard) > _behind;

    /// <summary>On the client's node: it would pass a deferred command of its connection, and no leader can have appended it.</summary>
    public bool FollowsDeferred => !batch.ReadOnly && !MayBeAppended && Session?.HasDeferred(batch.Shard, batch.Allowance.Chain) == true;

    /// <summary>
    /// Stamps the batch with the client's session and sequence. The client may have sent it before, so even a shard that never accepts it
    /// cannot give a definite error.
    /// </summary>
    public void NameWrite(NamedWrite name)
    {
        if (!name.IsPresent || name.Sequence <= 0) throw new ArgumentOutOfRangeException(nameof(name));
        Stamp = new SessionStamp(name.Session, name.Sequence);
        IsExplicit = MayBeAppended = true;
    }

    /// <summary>The shard's actor calls this first, when it dequeues the batch.</summary>
    public void TakeSequence(HybridClock clock)
    {
        if (Session is { } session && !Stamp.IsPresent)
        {
            if (batch.HasWrite) Stamp = session.Next(batch.Shard, clock);
            else _behind = session.NewestOf(batch.Shard);
        }
    }

    /// <summary>A rejection is not stored: it does not depend on the data, and the write may be retried.</summary>
    public bool HasAnswerToKeep(int index) => batch[index].IsWrite && batch.Replies.IsAnswered(index) && !batch.IsRefused(index);

    /// <summary>Undoes the evaluation in that term, so that this or another leader can evaluate the batch again.</summary>
    public void Rewind(long term)
    {
        if (WaitingBatches.HasAppended(batch))
        {
            MayBeAppended = true;
            EarlierTerm = term;
            for (int i = 0; i < batch.Count; i++)
            {
                batch.Arguments[i].EarlierLsn = batch.Arguments[i].AppendedLsn;
                batch.Arguments[i].AppendedLsn = 0;
            }
        }

        MayBeAppended |= HasRecord;
        (RecordedThrough, RecordedBytes) = (-1, 0);
        NewestRecord = Lsn.None;
        batch.Replies.Clear();
    }

    /// <summary>The client's node sends the batch to a leader, or starts to evaluate it.</summary>
    public void NoteDispatch()
    {
        if (Session is not { } session) return;
        _isRetry = _dispatch != 0;
        _followsLaterWrite = _isRetry && Stamp.IsPresent && session.AnsweredOf(batch.Shard) > Stamp.Sequence;
        _dispatch = session.Dispatches.Next();
    }

    /// <summary>
    /// Rejects the reads that a retry has taken out of the connection's order. They could miss an earlier write, or go back in time.
    /// The connection calls this for each completed batch, in submission order, before it returns the replies.
    /// </summary>
    public void RejectReorderedReads()
    {
        if (_dispatch == 0 || batch.IsAdministrative) return;
        bool hasOvertaken = Session!.Dispatches.HasOvertaken(batch.Shard, _dispatch, _isRetry);
        if (!hasOvertaken && !_followsLaterWrite) return;

        // Writes that changed nothing are reads too. A record of this batch would have kept the retry from evaluating anything.
        bool onlyReads = hasOvertaken && !IsExplicit;
        for (int i = 0; i < batch.Count; i++) onlyReads &= ChangedNothing(i);
        for (int i = 0; i < batch.Count; i++)
        {
            if ((onlyReads || !batch.Arguments[i].IsWrite) && batch.ReplyTo(i).Kind is not (ReplyKind.Error or ReplyKind.Deferred))
                batch.Replies.SetError(i, ShardErrors.LeaderChanged);
        }
    }

    public void Reset()
    {
        Session = null;
        Stamp = SessionStamp.None;
        IsExplicit = false;
        MayBeAppended = false;
        EarlierTerm = 0;
        (RecordedThrough, RecordedBytes) = (-1, 0);
        NewestRecord = Lsn.None;
        _behind = _dispatch = 0;
    }

    /// <summary>Judged by the reply, because the client's node does not see the records.</summary>
    private bool ChangedNothing(int index) => (batch.Arguments[index], batch.ReplyTo(index)) switch
    {
        ({ IsWrite: false }, _) or (_, { Kind: ReplyKind.Error or ReplyKind.Deferred }) => true,
        (_, { Kind: ReplyKind.Resp } reply) => reply.Integer == 0,
        ({ Kind: CommandKind.Delete or CommandKind.Expire or CommandKind.Persist }, var reply) => reply.Integer == 0,
        ({ Kind: CommandKind.Set, Flags: var flags }, var reply) when flags.HasFlag(CommandFlags.ReturnOld) =>
            flags.HasFlag(reply.Kind == ReplyKind.Nil ? CommandFlags.IfPresent : CommandFlags.IfAbsent),
        (_, var reply) => reply.Kind == ReplyKind.Nil,
    };
}
