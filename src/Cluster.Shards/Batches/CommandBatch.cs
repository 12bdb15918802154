using Cluster.Commands.Protocol;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Batches.Waiting;

namespace Cluster.Shards.Batches;

/// <summary>
/// One shard's commands from one socket read, and their replies. Pooled and mutable. It moves from the connection to the shard and back,
/// and only its current holder accesses it, so it needs no lock.
/// <see cref="Arguments"/> has the commands, <see cref="Replies"/> their replies, and <see cref="Attempt"/> what a retry must know.
/// Invariants:
/// B1 It is filled before submission. The arguments never change afterwards, so a peer link may read them concurrently.
/// B2 <see cref="IBatchOwner.Completed"/> is called exactly once per submission, because the connection counts completions.
/// B3 It returns to the pool when every holder has released it: the owner, and any peer link that has yet to encode it.
/// </summary>
internal sealed class CommandBatch
{
    private int _holders;

    private CommandBatch() => (Replies, Attempt) = (new BatchReplies(Arguments), new BatchAttempt(this));

    internal BatchArguments Arguments { get; } = new();

    internal BatchReplies Replies { get; }

    internal BatchAttempt Attempt { get; }

    internal BatchCodec Codec => new(this);

    internal BatchDeferral Deferral => new(this);

    /// <summary>The number of commands.</summary>
    public int Count => Arguments.Count;

    /// <summary>The database of the commands and watches that are added from now on.</summary>
    public int Database { get => Arguments.Database; set => Arguments.Database = value; }

    /// <summary>Bytes of all arguments.</summary>
    public int ArgumentBytes => Arguments.Bytes.Length;

    /// <summary>Answer from the committed state of the replica on this node (the connection is in READONLY mode).</summary>
    public bool ReadOnly { get; set; }

    /// <summary>Its reads are no uses of their keys.</summary>
    internal bool NoTouch { get; set; }

    /// <summary>
    /// For a READONLY batch: the maximum replica lag, or 0 for no limit. It is not forwarded, because the leader serves forwarded reads.
    /// </summary>
    public long MaxStalenessMicros { get; set; }

    /// <summary>The commit policy. The default value means the evaluating node's setting.</summary>
    public WritePolicy Policy { get; set; }

    public IBatchOwner? Owner { get; set; }

    /// <summary>Set if its only command may wait. Its connection must have no other batch at that shard.</summary>
    public BlockedCall? Blocked { get; set; }

    /// <summary>The owner's own bookkeeping; shards never look at it.</summary>
    public long OwnerTag { get; set; }

    /// <summary>At least one command may change the shard.</summary>
    public bool HasWrite => Arguments.HasWrite;

    /// <summary>The batch holds one command that the replica handles itself, not a key command.</summary>
    public bool IsAdministrative => Count == 1 && this[0].Kind >= CommandKind.Transfer;

    /// <summary>No command could change anything, so an endorsement or a lease may confirm it (R22, R24).</summary>
    internal bool OnlyReads => !HasWrite && !IsAdministrative;

    /// <summary>The shard it was submitted to. Set by <see cref="ShardQueue.Submit"/>.</summary>
    public int Shard { get; internal set; }

    /// <summary>The shard's bookkeeping while it holds the batch.</summary>
    internal BatchProgress Progress;

    /// <summary>Null unless it is sampled. Set before submission (B1).</summary>
    internal WriteTrace? Trace { get; set; }

    /// <summary>Set before submission (B1).</summary>
    internal ClientLabel Client { get; set; }

    public ref readonly Command this[int index] => ref Arguments[index];

    public ReplyAllowance Allowance { get; set; }

    /// <summary>Its commands are of different connections (C29), of this node or of the one that has forwarded it.</summary>
    internal bool IsCombined => Owner is CombinedBatch || Progress.ForwardedLane < 0;

    /// <summary>Of the queue that it was submitted to.</summary>
    internal ShardRouter? Router { get; set; }

    /// <summary>The session of the connection that it comes from; without one its writes cannot be repeated.</summary>
    public ConnectionSession? Session { get => Attempt.Session; set => Attempt.Session = value; }

    /// <summary>The batch's session and sequence; absent without writes or a session.</summary>
    public SessionStamp Stamp { get => Attempt.Stamp; internal set => Attempt.Stamp = value; }

    public static CommandBatch Rent()
    {
        var batch = BatchPool.TryTake() ?? new CommandBatch();
        batch._holders = 1;
        return batch;
    }

    /// <summary>Adds a holder, which must call <see cref="Release"/>.</summary>
    public void Retain()
    {
        if (Interlocked.Increment(ref _holders) <= 1) throw new InvalidOperationException("a batch was retained after its last release");
    }

    public void Release()
    {
        int left = Interlocked.Decrement(ref _holders);
        if (left < 0) throw new InvalidOperationException("a batch was released more often than it was held");
        if (left > 0) return;
        Reset();
        BatchPool.Return(this);
    }

    /// <summary>Appends a command; returns its index, which is also the index of its reply.</summary>
    public int Add(
        CommandKind kind, ReadOnlySpan<byte> key = default, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None) =>
        Arguments.Add(kind, key, value, flags);

    public ReadOnlySpan<byte> Key(int index) => Arguments.Key(index);

    public ReadOnlySpan<byte> Value(int index) => Arguments.Value(index);

    public ref readonly Reply ReplyTo(int index) => ref Replies[index];

    /// <summary>The text of an error, the bytes of a bulk or of an array's replies.</summary>
    public ReadOnlySpan<byte> ReplyBytes(int index) => Replies.BytesOf(index);

    /// <summary>Writes the reply of any command but a transaction.</summary>
    public void WriteReply(int index, ref RespOutput output)
    {
        if (!Replies.TryWrite(index, ref output))
            throw new InvalidOperationException($"shard {Shard} completed a batch without answering command {index}");
    }

    /// <summary>Whether the command has an error that holds regardless of the batch's outcome.</summary>
    public bool IsRefused(int index) => Replies[index] is { Kind: ReplyKind.Error, Integer: 0 };

    /// <summary>
    /// Fails every command without a reply. This attempt must not have appended them. Those that an earlier attempt may have appended get
    /// UNKNOWN.
    /// </summary>
    public void RefuseUnanswered(ReadOnlySpan<byte> text) => RefuseUnanswered(0, text);

    /// <summary>
    /// Like <see cref="RefuseUnanswered(ReadOnlySpan{byte})"/>, from that index. Earlier commands may still be waiting for disk reads.
    /// </summary>
    internal void RefuseUnanswered(int from, ReadOnlySpan<byte> text)
    {
        for (int i = from; i < Count; i++)
        {
            if (Replies.IsAnswered(i)) continue;
            if (Attempt.MayBeAppended && Arguments[i].IsWrite)
                Replies.SetUnknown(i, Shard, Attempt.EarlierTerm, Arguments[i].EarlierLsn);
            else Replies.SetError(i, text);
        }
    }

    /// <summary>Returns the batch to its owner, after the earlier ones of its session. The caller must not use it afterwards.</summary>
    public void Complete()
    {
        if (Attempt.Line is { } line) line.Complete(this);
        else Return();
    }

    /// <summary>The end of <see cref="Complete"/>.</summary>
    internal void Return()
    {
        var owner = Owner ?? throw new InvalidOperationException("a batch without owner cannot complete");
        if (Allowance.IsPresent && !ReadOnly && Replies.HasDeferred) Session?.NoteDeferred(Shard, Allowance.Chain);
        // Replies for another node count until the link has sent them.
        if (owner is not ForwardOrigin) Replies.EndCharge();
        if (!Replies.IsMoved || owner is ForwardOrigin or BlockedCall || !Deferral.TryReroute()) owner.Completed(this);
    }

    private void Reset()
    {
        // The replies first: they clear as many entries as there are commands.
        Replies.Clear();
        Arguments.Reset();
        Attempt.Reset();
        (ReadOnly, NoTouch, MaxStalenessMicros, Policy, Allowance, Client) = (false, false, 0, default, default, default);
        (Owner, OwnerTag, Router, Blocked, Shard, Progress, Trace) = (null, 0, null, null, 0, default, null);
    }
}
