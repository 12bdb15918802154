using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches;

/// <summary>
/// What a <see cref="CommandBatch"/> must remember from one attempt to the next. A leader may fail after it has appended the batch, so the
/// batch is sent again. Its stamp makes it one write of a session, which lets the next leader find it and not apply it twice (R11).
/// </summary>
internal sealed class BatchAttempt(CommandBatch batch)
{
    /// <summary>A leader has copied its replies, and may have put them into the log before a later write (C77).</summary>
    private bool _hasCopy;

    public ConnectionSession? Session { get; set; }

    /// <summary>On the client's node, from the moment that the shard takes the batch until it returns.</summary>
    public SessionLine? Line { get; set; }

    /// <summary>It has its replies, and waits in its <see cref="Line"/> for earlier batches.</summary>
    public bool IsAnswered { get; set; }

    /// <summary>The client's node has sent it to a leader, or has begun to evaluate it.</summary>
    public bool WasDispatched { get; set; }

    /// <summary>On the leader, for a forwarded write. Null if its sender does not tell.</summary>
    public PipelinePlace? ForwardedPlace { get; set; }

    /// <summary>Its connection's batches pass a <see cref="SessionLine"/>, here or on the node that has forwarded it.</summary>
    public bool IsOrdered => Line is not null || ForwardedPlace is not null;

    /// <summary>The sequences of its session whose replies have certainly reached the client's node.</summary>
    public long AnsweredThrough => Line?.AnsweredThrough ?? (ForwardedPlace is { } place ? Stamp.Sequence - 1 - place.Unanswered : 0);

    /// <summary>On the client's node, for a batch with a stamp.</summary>
    public PipelinePlace Place =>
        new((int)Math.Clamp(Stamp.Sequence - 1 - AnsweredThrough, 0, PipelinePlace.UnansweredMax), FollowsDeferred);

    /// <summary><see cref="Command.IsKept"/> is set.</summary>
    public bool AreReadsMarked { get; set; }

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
                if (batch[i].IsWrite && HasAnswerToKeep(i)) return i;
            return -1;
        }
    }

    /// <summary>The bytes of replies in the stamps of its records.</summary>
    public int RecordedBytes { get; set; }

    /// <summary>The newest record of its sequence that this evaluation has found or appended; none if there is none.</summary>
    public Lsn NewestRecord { get; set; }

    /// <summary>
    /// In a retry: the last command that was applied or precedes an applied one, -1 for none. The commands through it are never deferred,
    /// because those that are resubmitted run again.
    /// </summary>
    public int AppliedThrough { get; set; } = -1;

    /// <summary>It would pass a deferred command of its connection. Only what an earlier attempt has applied may be answered.</summary>
    public bool FollowsDeferred =>
        ForwardedPlace?.FollowsDeferred ?? (!batch.ReadOnly && Session?.HasDeferred(batch.Shard, batch.Allowance.Chain) == true);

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

    /// <summary>The shard's actor calls this first, when it dequeues the batch. On false the batch comes through the queue again.</summary>
    public bool TryAdmit(ShardQueue queue, HybridClock clock) =>
        Session is not { } session || batch.IsAdministrative || session.LineTo(queue).TryAdmit(batch, clock);

    /// <summary>A rejection is not stored: it does not depend on the data, and the command may be retried.</summary>
    public bool HasAnswerToKeep(int index) => (batch[index].IsWrite || batch[index].IsKept)
        && batch.ReplyTo(index).Kind is not (ReplyKind.None or ReplyKind.Deferred) && !batch.IsRefused(index);

    public void NoteCopy() => _hasCopy = true;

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

        MayBeAppended |= HasRecord || (_hasCopy && Line?.HasWriteAfter(Stamp) == true);
        (RecordedThrough, RecordedBytes, AppliedThrough) = (-1, 0, -1);
        NewestRecord = Lsn.None;
        batch.Progress.Order = 0;
        batch.Replies.Clear();
    }

    public void Reset()
    {
        (Session, Line, ForwardedPlace) = (null, null, null);
        Stamp = SessionStamp.None;
        IsExplicit = MayBeAppended = IsAnswered = WasDispatched = AreReadsMarked = _hasCopy = false;
        EarlierTerm = 0;
        (RecordedThrough, RecordedBytes, AppliedThrough) = (-1, 0, -1);
        NewestRecord = Lsn.None;
    }
}
