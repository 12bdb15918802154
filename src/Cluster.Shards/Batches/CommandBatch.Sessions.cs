using Cluster.Shards.Execution.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Actors.Shards;

/// <summary>A batch with writes is one write of a client session (R11), so that it can be sent again without being applied twice.</summary>
public sealed partial class CommandBatch
{
    /// <summary>The session of the connection that it comes from; without one its writes cannot be repeated.</summary>
    public ConnectionSession? Session { get; set; }

    /// <summary>The batch's session and sequence; absent without writes or a session.</summary>
    public SessionStamp Stamp { get; internal set; }

    public bool HasStamp => Stamp.IsPresent;

    /// <summary>
    /// The client chose the session and sequence (CLUSTER SESSION). Every such sequence leaves a record, and may be retried at any time,
    /// even after its reply.
    /// </summary>
    public bool IsExplicit { get; private set; }

    /// <summary>
    /// An earlier attempt may have appended the batch. Its writes may only get their result, UNKNOWN, or the verdict of a leader that has
    /// searched for them.
    /// </summary>
    internal bool MayBeAppended { get; set; }

    /// <summary>The term of the last attempt that is known of and may have appended, 0 if there is none.</summary>
    internal long EarlierTerm { get; set; }

    /// <summary>The last command whose reply a record of this batch carries, -1 for none.</summary>
    internal int RecordedThrough { get; set; } = -1;

    /// <summary>The bytes of replies in the stamps of its records.</summary>
    internal int RecordedBytes { get; set; }

    /// <summary>The newest record of its sequence that this evaluation has found or appended; none if there is none.</summary>
    internal Lsn NewestRecord { get; set; }

    /// <summary>For an unstamped batch: the sequence of its connection's preceding write.</summary>
    private long _behind;

    /// <summary>Its newest number from <see cref="DispatchOrder"/>, or 0.</summary>
    private long _dispatch;
    private bool _isRetry;
    private bool _followsLaterWrite;

    /// <summary>
    /// The batch only reads, and a later write of its connection has completed. Evaluating it now would see that write (C3 of
    /// <see cref="ConnectionSession"/>).
    /// </summary>
    internal bool IsOvertaken => !HasStamp && Session is { } session && session.AnsweredOf(Shard) > _behind;

    /// <summary>
    /// Stamps the batch with the client's session and sequence. The client may have sent it before, so even a shard that never accepts it
    /// cannot give a definite error.
    /// </summary>
    public void NameWrite(NamedWrite name)
    {
        if (!name.IsPresent || name.Sequence <= 0) throw new ArgumentOutOfRangeException(nameof(name));
        Stamp = new SessionStamp(name.Session, name.Sequence);
        IsExplicit = true;
        MayBeAppended = true;
    }

    /// <summary>The shard's actor calls this first, when it dequeues the batch.</summary>
    internal void TakeSequence(HybridClock clock)
    {
        if (Session is { } session && !HasStamp)
        {
            if (HasWrite) Stamp = session.Next(Shard, clock);
            else _behind = session.NewestOf(Shard);
        }
    }

    /// <summary>Undoes the evaluation in that term, so that this or another leader can evaluate the batch again.</summary>
    internal void Rewind(long term)
    {
        if (WaitingBatches.HasAppended(this))
        {
            MayBeAppended = true;
            EarlierTerm = term;
            for (int i = 0; i < Count; i++)
            {
                _commands[i].EarlierLsn = _commands[i].AppendedLsn;
                _commands[i].AppendedLsn = 0;
            }
        }

        (RecordedThrough, RecordedBytes) = (-1, 0);
        NewestRecord = Lsn.None;
        ClearReplies();
    }

    /// <summary>The client's node sends the batch to a leader, or starts to evaluate it.</summary>
    internal void NoteDispatch()
    {
        if (Session is not { } session) return;
        _isRetry = _dispatch != 0;
        _followsLaterWrite = _isRetry && HasStamp && session.AnsweredOf(Shard) > Stamp.Sequence;
        _dispatch = session.Dispatches.Next();
    }

    /// <summary>
    /// Rejects the reads that a retry has taken out of the connection's order. They could miss an earlier write, or go back in time.
    /// The connection calls this for each completed batch, in submission order, before it returns the replies.
    /// </summary>
    public void RejectReorderedReads()
    {
        if (_dispatch == 0 || IsAdministrative) return;
        bool hasOvertaken = Session!.Dispatches.HasOvertaken(Shard, _dispatch, _isRetry);
        if (!hasOvertaken && !_followsLaterWrite) return;

        // Writes that changed nothing are reads too. A record of this batch would have kept the retry from evaluating anything.
        bool onlyReads = hasOvertaken && !IsExplicit;
        for (int i = 0; i < Count; i++) onlyReads &= ChangedNothing(i);
        for (int i = 0; i < Count; i++)
        {
            if ((onlyReads || !_commands[i].IsWrite) && ReplyTo(i).Kind is not (ReplyKind.Error or ReplyKind.Deferred))
                SetError(i, ShardErrors.LeaderChanged);
        }
    }

    /// <summary>Judged by the reply, because the client's node does not see the records.</summary>
    private bool ChangedNothing(int index) => (_commands[index], ReplyTo(index)) switch
    {
        ({ IsWrite: false }, _) or (_, { Kind: ReplyKind.Error or ReplyKind.Deferred }) => true,
        (_, { Kind: ReplyKind.Resp } reply) => reply.Integer == 0,
        ({ Kind: CommandKind.Delete or CommandKind.Expire or CommandKind.Persist }, var reply) => reply.Integer == 0,
        ({ Kind: CommandKind.Set, Flags: var flags }, var reply) when flags.HasFlag(CommandFlags.ReturnOld) =>
            flags.HasFlag(reply.Kind == ReplyKind.Nil ? CommandFlags.IfPresent : CommandFlags.IfAbsent),
        (_, var reply) => reply.Kind == ReplyKind.Nil,
    };

    private void ResetSession()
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
}
