using Cluster.Shards.Batches.Routing;

namespace Cluster.Actors.Shards;

// A batch with large replies is answered in parts (docs/design/commands.md#large-replies). Deferred commands are always a suffix of the
// batch.
public sealed partial class CommandBatch
{
    /// <summary>The integer of a command that a sealed shard has deferred.</summary>
    private const long MovedMark = long.MinValue;

    private ReplyMemory.Account? _account;
    private long _chargedBytes;

    public ReplyAllowance Allowance { get; set; }

    public bool HasDeferred => IsDeferred(Count - 1);

    internal bool IsMoved => ReplyAt(Count - 1) is { Kind: ReplyKind.Deferred, Integer: MovedMark };

    /// <summary>Of the queue that it was submitted to.</summary>
    internal ShardRouter? Router { get; set; }

    /// <summary>Whether the shard defers all later batches of the same chain. Valid once the batch is complete.</summary>
    public bool EndsChain => Allowance.IsPresent && (HasDeferred || ReplyLength >= Allowance.Bytes);

    /// <summary>On the client's node: it would pass a deferred command of its connection, and no leader can have appended it.</summary>
    internal bool FollowsDeferred => !ReadOnly && !MayBeAppended && Session?.HasDeferred(Shard, Allowance.Chain) == true;

    /// <summary>Reply bytes that the evaluation has left to a read from disk.</summary>
    internal long ColdBytes { get; set; }

    /// <summary>During the evaluation: the size that the replies so far will have.</summary>
    internal long ExpectedReplyBytes => ReplyLength + ColdBytes;

    public bool IsDeferred(int index) => ReplyAt(index).Kind == ReplyKind.Deferred;

    public void DeferFrom(int index)
    {
        for (int i = index; i < Count; i++) ReplyAt(i) = new Reply { Kind = ReplyKind.Deferred, Integer = ResumedReads.MarkIn(this, i) };
    }

    /// <summary>These commands had no effect in this shard and never will.</summary>
    internal void MoveFrom(int index)
    {
        for (int i = index; i < Count; i++) ReplyAt(i) = new Reply { Kind = ReplyKind.Deferred, Integer = MovedMark };
    }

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
            rest.Database = _commands[i].Database;
            if (ReplyAt(i).Integer == 0) rest.Add(_commands[i].Kind, Key(i), Value(i), _commands[i].Flags);
            else rest.AddWithNumber(_commands[i].Kind, Key(i), ReplyAt(i).Integer, flags: _commands[i].Flags);
        }

        return rest;
    }

    /// <summary>Takes the replies of a batch from <see cref="CopyDeferred"/>. The replies before them are dropped.</summary>
    public void AdoptReplies(CommandBatch rest)
    {
        ResetReplies();
        (_replyBytes, rest._replyBytes) = (rest._replyBytes, _replyBytes);
        for (int i = 0; i < rest.Count; i++) ReplyAt(Count - rest.Count + i) = rest.ReplyAt(i);
    }

    /// <summary>Moves the expected reply bytes to that account; null ends the charge.</summary>
    internal void ChargeTo(ReplyMemory.Account? account)
    {
        _account?.Add(-_chargedBytes);
        _account = account;
        _chargedBytes = ExpectedReplyBytes;
        account?.Add(_chargedBytes);
    }
}
