namespace Cluster.Shards.Batches.Forwarding;

/// <summary>What to do with a received forward.</summary>
internal enum ForwardVerdict
{
    Accept,

    /// <summary>A duplicate of an accepted request. The original gets the reply.</summary>
    Duplicate,

    /// <summary>Answer <see cref="ForwardOutcome.Refused"/> with the number given.</summary>
    Refuse,

    /// <summary>Answer <see cref="ForwardOutcome.Stale"/>.</summary>
    Stale,
}

/// <summary>
/// The receiving side of a shard's forward streams. It accepts number n only directly after n−1, and only while it leads in the stream's
/// term. After a rejection it accepts nothing more of that stream, so the rejection is definite for all later numbers. It remembers each
/// node's newest stream until its next leadership, so it never reports a late duplicate as rejected.
/// </summary>
internal sealed class ForwardReceiver
{
    private readonly Dictionary<Guid, StreamState> _streams = [];
    private long _ledTerm;
    private bool _leading;

    private sealed class StreamState
    {
        public long Stream;
        public long Next;
        public bool Broken;
        public ForwardOrigin? Origin;
    }

    public void BeginLeading(long term)
    {
        _streams.Clear();
        _ledTerm = term;
        _leading = true;
    }

    /// <summary>Also called when a leadership transfer starts.</summary>
    public void StopLeading() => _leading = false;

    /// <summary>The transfer has failed. Rejected batches arrive again in new streams.</summary>
    public void ResumeLeading() => _leading = true;

    /// <summary>Notifies each sender of where its stream ended, or that it may start a new one.</summary>
    public void NotifySenders(ForwardOutcome outcome, int shard, Guid self, IShardPeers peers)
    {
        foreach (var (from, state) in _streams)
        {
            state.Broken = true;
            peers.Send(from, shard, new ForwardReply(state.Stream, state.Next, outcome, _ledTerm, self, batch: null, replies: default));
        }
    }

    /// <summary>On Refuse, <paramref name="number"/> becomes the first number that was definitely not accepted.</summary>
    public ForwardVerdict Judge(Guid from, long stream, long term, ref long number, bool check = false)
    {
        if (term < _ledTerm && term != 0) return ForwardVerdict.Stale;
        if (term != _ledTerm || term == 0) return ForwardVerdict.Refuse;
        if (!_streams.TryGetValue(from, out var state)) _streams.Add(from, state = new StreamState { Stream = long.MinValue });
        if (stream < state.Stream) return ForwardVerdict.Stale;
        if (stream > state.Stream)
        {
            state.Stream = stream;
            state.Next = 1;
            state.Broken = false;
            if (state.Origin is { } older) older.IsOver = true;
            state.Origin = null;
        }
        if (number < state.Next) return ForwardVerdict.Duplicate;
        if (number > state.Next || state.Broken || !_leading)
        {
            state.Broken = true;
            number = state.Next;
            return ForwardVerdict.Refuse;
        }
        // All lower numbers have arrived, so no reply is needed.
        if (check) return ForwardVerdict.Duplicate;
        state.Next++;
        return ForwardVerdict.Accept;
    }

    /// <summary>The owner of all batches of a node's newest stream.</summary>
    public ForwardOrigin OriginOf(Guid from, int shard, Guid self, IShardPeers peers)
    {
        var state = _streams[from];
        return state.Origin ??= new ForwardOrigin(from, shard, state.Stream, _ledTerm, self, peers);
    }
}

/// <summary>Sends the replies of accepted forwards back. The batch's tag is its number in the stream.</summary>
internal sealed class ForwardOrigin(Guid from, int shard, long stream, long term, Guid self, IShardPeers peers) : IBatchOwner
{
    private bool _given;

    public Guid From => from;

    /// <summary>The node has started a newer stream and repeats its unanswered session writes there.</summary>
    public bool IsOver { get; set; }

    /// <summary>
    /// Leadership ended before the reply. The sender is notified once that the stream is stale, and repeats its unanswered batches at the
    /// next leader. That is safe only for batches with a stamp or without writes.
    /// </summary>
    public void GiveBack(CommandBatch batch)
    {
        if (!_given) peers.Send(
            from, shard, new ForwardReply(stream, batch.OwnerTag, ForwardOutcome.Stale, term, Guid.Empty, batch: null, replies: default));
        _given = true;
        batch.Trace?.End(batch);
        batch.Release();
    }

    public void ReportPending(CommandBatch batch) =>
        peers.Send(from, shard, new ForwardReply(stream, batch.OwnerTag, ForwardOutcome.Pending, term, self, batch: null, default));

    public void Completed(CommandBatch batch)
    {
        batch.Trace?.End(batch);
        peers.Send(from, shard, new ForwardReply(stream, batch.OwnerTag, ForwardOutcome.Answered, term, self, batch, default));
    }
}
