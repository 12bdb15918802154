using System.Buffers;
using System.Text;
using Cluster.Commands.Access;
using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Batches.Telemetry;
using Cluster.Shards.Batches.Waiting;
using Cluster.Shards.Wire;

namespace Cluster.Shards.Batches;

/// <summary>
/// One shard's commands from one socket read, and their replies. Pooled and mutable. It moves from the connection to the shard and back,
/// and only its current holder accesses it, so it needs no lock.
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

    /// <summary>Bytes of all replies so far.</summary>
    public int ReplyLength => Replies.Bytes.Length;

    public ReplyAllowance Allowance { get; set; }

    public bool HasDeferred => IsDeferred(Count - 1);

    /// <summary>Its commands are of different connections (C29), of this node or of the one that has forwarded it.</summary>
    internal bool IsCombined => Owner is CombinedBatch || Progress.ForwardedLane < 0;

    /// <summary>Of the queue that it was submitted to.</summary>
    internal ShardRouter? Router { get; set; }

    /// <summary>Whether the shard defers all later batches of the same chain. Valid once the batch is complete.</summary>
    public bool EndsChain => Allowance.IsPresent && (HasDeferred || ReplyLength >= Allowance.Bytes);

    /// <summary>The session of the connection that it comes from; without one its writes cannot be repeated.</summary>
    public ConnectionSession? Session { get => Attempt.Session; set => Attempt.Session = value; }

    /// <summary>The batch's session and sequence; absent without writes or a session.</summary>
    public SessionStamp Stamp { get => Attempt.Stamp; internal set => Attempt.Stamp = value; }

    public bool HasStamp => Stamp.IsPresent;

    /// <summary>
    /// The client chose the session and sequence (CLUSTER SESSION). Every such sequence leaves a record, and may be retried at any time,
    /// even after its reply.
    /// </summary>
    public bool IsExplicit => Attempt.IsExplicit;

    public int EncodedCommandsBytes => Codec.CommandsBytes;

    public int EncodedRepliesBytes => Codec.RepliesBytes;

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

    /// <summary>Appends a command whose value begins with a number.</summary>
    public int AddWithNumber(
        CommandKind kind, ReadOnlySpan<byte> key, long number, ReadOnlySpan<byte> value = default, CommandFlags flags = CommandFlags.None)
        => Arguments.AddWithNumber(kind, key, number, value, flags);

    /// <summary>Appends a scan of about <paramref name="count"/> keys. An empty pattern matches all.</summary>
    public int AddScan(ScanCursor from, int count, ReadOnlySpan<byte> pattern, KeyType? type = null) =>
        Arguments.AddScan(from, count, pattern, type);

    /// <summary>Begins a <see cref="CommandKind.SetMany"/>; <see cref="AddPair"/> appends to it until the next command begins.</summary>
    public int AddSetMany() => Add(CommandKind.SetMany);

    public void AddPair(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Arguments.AddPair(key, value);

    public ReadOnlySpan<byte> Key(int index) => Arguments.Key(index);

    public ReadOnlySpan<byte> Value(int index) => Arguments.Value(index);

    public PairReader Pairs(int index) => new(Value(index));

    /// <summary>Appends a <see cref="CommandKind.Call"/> of a data command.</summary>
    public int AddCall(
        CommandArguments arguments, bool writes, int protocol, CommandFlags flags = CommandFlags.None, Permissions? caller = null) =>
        Arguments.AddCall(arguments, writes, protocol, flags, caller);

    public CommandArguments CallArguments(int index) => Arguments.CallArguments(index);

    /// <summary>The command's key, or the first argument of a call that has one.</summary>
    internal ReadOnlySpan<byte> FirstName(int index) => this[index].Kind == CommandKind.Call ? CallArguments(index)[1] : Key(index);

    /// <summary>
    /// Begins a <see cref="CommandKind.Transaction"/>. Then follow that many <see cref="AddWatch"/> and one <see cref="EndTransaction"/>,
    /// before the next command begins.
    /// </summary>
    public int BeginTransaction(int watches, bool writes) => Arguments.BeginTransaction(watches, writes);

    public void AddWatch(ReadOnlySpan<byte> key, WatchToken token) => Arguments.AddWatch(key, token);

    /// <param name="commands">The transaction's commands, or null. The caller keeps ownership.</param>
    public void EndTransaction(CommandBatch? commands) => Arguments.EndTransaction(commands);

    /// <summary>The command's integer, or the sum of those in a transaction's reply.</summary>
    public long SumOf(int index) => Replies.SumOf(index);

    public ref readonly Reply ReplyTo(int index) => ref Replies[index];

    /// <summary>The text of an error, the bytes of a bulk or of an array's replies.</summary>
    public ReadOnlySpan<byte> ReplyBytes(int index) => Replies.BytesOf(index);

    /// <summary>Writes the reply of any command but a transaction.</summary>
    public void WriteReply(int index, ref RespOutput output)
    {
        if (!Replies.TryWrite(index, ref output))
            throw new InvalidOperationException($"shard {Shard} completed a batch without answering command {index}");
    }

    /// <summary>The bytes of a bulk, valid until the replies change.</summary>
    public ReadOnlyMemory<byte> BulkMemory(int index) => Replies.Bytes.Memory.Slice(Replies[index].Offset, Replies[index].Length);

    public bool IsAnswered(int index) => Replies[index].Kind != ReplyKind.None;

    public void SetOk(int index) => Replies[index] = new Reply { Kind = ReplyKind.Ok };

    public void SetNil(int index) => Replies[index] = new Reply { Kind = ReplyKind.Nil };

    public void SetInteger(int index, long value) => Replies[index] = new Reply { Kind = ReplyKind.Integer, Integer = value };

    /// <summary>A bulk of that length; the caller fills the span before it writes another reply.</summary>
    public Span<byte> SetBulk(int index, int length) => Replies.SetBulk(index, length);

    public void SetBulk(int index, ReadOnlySpan<byte> value) => value.CopyTo(SetBulk(index, value.Length));

    public void SetError(int index, ReadOnlySpan<byte> text) => Replies.SetError(index, text);

    internal void SetError(int index, string text) => SetError(index, Encoding.UTF8.GetBytes(text));

    /// <summary>Whether the command has an error that holds regardless of the batch's outcome.</summary>
    public bool IsRefused(int index) => Replies[index] is { Kind: ReplyKind.Error, Integer: 0 };

    /// <summary>`UNKNOWN outcome unknown, shard=… term=… lsn=…`; a term or LSN of 0 is written as `?`.</summary>
    public void SetUnknown(int index, int shard, long term, long lsn) => Replies.SetUnknown(index, shard, term, lsn);

    /// <summary>
    /// Fails every command without a reply. This attempt must not have appended them. Those that an earlier attempt may have appended get
    /// UNKNOWN.
    /// </summary>
    public void RefuseUnanswered(ReadOnlySpan<byte> text)
    {
        RefuseUnanswered(0, text);
    }

    /// <summary>
    /// Like <see cref="RefuseUnanswered(ReadOnlySpan{byte})"/>, from that index. Earlier commands may still be waiting for disk reads.
    /// </summary>
    internal void RefuseUnanswered(int from, ReadOnlySpan<byte> text)
    {
        for (int i = from; i < Count; i++)
        {
            if (IsAnswered(i)) continue;
            if (Attempt.MayBeAppended && Arguments[i].IsWrite) SetUnknown(i, Shard, Attempt.EarlierTerm, Arguments[i].EarlierLsn);
            else SetError(i, text);
        }
    }

    /// <summary>Returns the batch to its owner. The caller must not use it afterwards.</summary>
    public void Complete()
    {
        var owner = Owner ?? throw new InvalidOperationException("a batch without owner cannot complete");
        if (HasStamp) Session?.NoteAnswered(Shard, Stamp.Sequence);
        if (Allowance.IsPresent && !ReadOnly && HasDeferred) Session?.NoteDeferred(Shard, Allowance.Chain);
        // Replies for another node count until the link has sent them.
        if (owner is not ForwardOrigin) Replies.EndCharge();
        if (!Replies.IsMoved || owner is ForwardOrigin or BlockedCall || !TryReroute()) owner.Completed(this);
    }

    /// <summary>Clears all replies, after they are written or before a new evaluation.</summary>
    public void ClearReplies() => Replies.Clear();

    public bool IsDeferred(int index) => Replies[index].Kind == ReplyKind.Deferred;

    public void DeferFrom(int index)
    {
        for (int i = index; i < Count; i++) Replies[i] = new Reply { Kind = ReplyKind.Deferred, Integer = ResumeMark.In(this, i) };
    }

    public void RefuseDeferred(ReadOnlySpan<byte> error)
    {
        for (int i = 0; i < Count; i++)
            if (IsDeferred(i)) SetError(i, error);
    }

    /// <summary>A new batch of the deferred commands, in a chain of its own. The caller releases it.</summary>
    public CommandBatch CopyDeferred()
    {
        var rest = Rent();
        rest.ReadOnly = ReadOnly;
        rest.NoTouch = NoTouch;
        rest.Client = Client;
        rest.MaxStalenessMicros = MaxStalenessMicros;
        rest.Policy = Policy;
        rest.Session = Session;
        rest.Allowance = ReplyAllowance.Of(ReplyAllowance.NewChain(), ReplyAllowance.BytesMax);
        for (int i = 0; i < Count; i++)
        {
            if (!IsDeferred(i)) continue;
            rest.Database = Arguments[i].Database;
            if (Replies[i].Integer == 0) rest.Add(Arguments[i].Kind, Key(i), Value(i), Arguments[i].Flags);
            else rest.AddWithNumber(Arguments[i].Kind, Key(i), Replies[i].Integer, flags: Arguments[i].Flags);
        }

        return rest;
    }

    /// <summary>Takes the replies of a batch from <see cref="CopyDeferred"/>. The replies before them are dropped.</summary>
    public void AdoptReplies(CommandBatch rest) => Replies.Adopt(rest.Replies);

    /// <summary>
    /// Moves the replies to a stand-in with the same commands. Disk readers write into that, so this batch can time out and be reused
    /// while they run. Only unanswered commands have their arguments there.
    /// </summary>
    internal CommandBatch LendReplies()
    {
        var standIn = Rent();
        for (int i = 0; i < Count; i++)
        {
            if (IsAnswered(i)) standIn.Add(Arguments[i].Kind);
            else standIn.Arguments.AddCopy(this, i);
        }

        Replies.Swap(standIn.Replies);
        return standIn;
    }

    /// <summary>Ends <see cref="LendReplies"/> and releases the stand-in.</summary>
    internal void ReclaimReplies(CommandBatch standIn)
    {
        Replies.Swap(standIn.Replies);
        standIn.Release();
    }

    /// <summary>
    /// Stamps the batch with the client's session and sequence. The client may have sent it before, so even a shard that never accepts it
    /// cannot give a definite error.
    /// </summary>
    public void NameWrite(NamedWrite name)
    {
        if (!name.IsPresent || name.Sequence <= 0) throw new ArgumentOutOfRangeException(nameof(name));
        Stamp = new SessionStamp(name.Session, name.Sequence);
        Attempt.IsExplicit = Attempt.MayBeAppended = true;
    }

    /// <inheritdoc cref="BatchAttempt.RejectReorderedReads"/>
    public void RejectReorderedReads() => Attempt.RejectReorderedReads();

    /// <summary>Writes exactly <see cref="EncodedCommandsBytes"/>. Safe while the batch is at a shard (B1).</summary>
    public void WriteCommands(Span<byte> to) => Codec.WriteCommands(to);

    /// <summary>
    /// Fills an empty batch with what <see cref="WriteCommands"/> wrote. Throws <see cref="CommandFormatException"/>; release the batch
    /// then.
    /// </summary>
    public void ReadCommands(ReadOnlySpan<byte> from) => Codec.ReadCommands(from);

    /// <summary>Writes exactly <see cref="EncodedRepliesBytes"/>.</summary>
    public void WriteReplies(Span<byte> to) => Codec.WriteReplies(to);

    /// <summary>
    /// Takes the replies of the same batch from another node. Throws <see cref="CommandFormatException"/> and leaves no reply then.
    /// </summary>
    public void ReadReplies(ReadOnlySpan<byte> from) => Codec.ReadReplies(from);

    /// <summary>
    /// On the client's node. A connection keeps the order of its batches, and resubmits moved commands like other deferred ones. For any
    /// other owner they are rerouted here, and then it returns true.
    /// </summary>
    private bool TryReroute()
    {
        int first = 0;
        while (!IsDeferred(first)) first++;
        Router!.NoteSealed(Shard);
        if (Allowance.IsPresent || Owner is CombinedBatch)
        {
            DeferFrom(first);
            return false;
        }

        new Rerouting(Router, this).Begin(first);
        return true;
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
