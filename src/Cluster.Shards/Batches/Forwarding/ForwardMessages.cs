using Cluster.Shards.Batches.Sessions;

namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// A client's batch, sent to the presumed leader. The batches of one node and shard form streams, numbered from 1 without gaps. A rejected
/// batch and all later ones of its stream were not appended (<see cref="ForwardReceiver"/>). They may be sent again in order, in a new
/// stream.
/// </summary>
internal sealed class ForwardRequest(long stream, long number, long term, CommandBatch batch, bool withoutArguments = false) : IShardMessage
{
    /// <summary>Increases with each stream, even across restarts, so that late duplicates are recognised.</summary>
    public long Stream { get; } = stream;

    public long Number { get; } = number;

    /// <summary>The presumed leader's term. 0 asks for the leader and is always rejected.</summary>
    public long Term { get; } = term;

    /// <summary>
    /// A request without commands checks that all lower numbers have arrived. It uses up no number. It gets a reply only if a request was
    /// lost.
    /// </summary>
    public bool IsCheck => Batch.Count == 0;

    /// <summary>The receiver has the batch's arguments already.</summary>
    public bool WithoutArguments { get; } = withoutArguments;

    /// <summary>
    /// Sending side: retained, so that the link can still read the arguments. Receiving side: a rented batch without owner.
    /// </summary>
    public CommandBatch Batch { get; } = batch;

    /// <summary>R22: the incarnation of the sender's replica, which was in <see cref="Term"/> after this read began. 0: none.</summary>
    internal long Endorsement { get; init; }

    /// <summary>
    /// C6: the batches of one connection have the same number. That of a combined batch is negative (C29).
    /// </summary>
    internal int Lane { get; init; }

    /// <summary>Only for a write of a connection's own session, and with <see cref="Feature.PipelinePlaces"/>.</summary>
    internal PipelinePlace? Place { get; init; }

    /// <summary>Sending side: where its bytes count until it is released.</summary>
    internal (ForwardBacklog? Backlog, int Bytes) Charge { get; init; }

    public void Release()
    {
        Charge.Backlog?.Left(Charge.Bytes);
        Batch.Release();
    }
}

/// <summary>Append only: travels between nodes.</summary>
internal enum ForwardOutcome : byte
{
    /// <summary>Every command has its reply.</summary>
    Answered = 1,

    /// <summary>Wrong term, or a gap in the numbers. Nothing from <see cref="ForwardReply.Number"/> on was or will be appended.</summary>
    Refused = 2,

    /// <summary>The receiver no longer remembers the stream or its term. The outcome of its batches is unknown.</summary>
    Stale = 3,

    /// <summary>
    /// Like Refused, during a leadership transfer. Nothing is accepted until another node leads or this one sends Refused. Every sender
    /// with a stream gets it when the transfer starts.
    /// </summary>
    Moving = 4,

    /// <summary>
    /// The batch of that number waits for a commit that comes closer, or for a long command. Its timeout and those of later ones start
    /// again.
    /// </summary>
    Pending = 5,
}

/// <summary>The reply to one <see cref="ForwardRequest"/>, or the rejection of it and all later ones.</summary>
internal sealed class ForwardReply(long stream, long number, ForwardOutcome outcome, long term, Guid leader, CommandBatch? batch,
    ReadOnlyMemory<byte> replies) : IShardMessage
{
    public long Stream { get; } = stream;

    public long Number { get; } = number;

    public ForwardOutcome Outcome { get; } = outcome;

    /// <summary>The newest term that the receiver knows, and its leader (empty: unknown).</summary>
    public long Term { get; } = term;

    public Guid Leader { get; } = leader;

    /// <summary>Sending side of an answer: the batch with the replies; the link calls <see cref="BatchCodec.WriteReplies"/>.</summary>
    public CommandBatch? Batch { get; } = batch;

    /// <summary>Receiving side: the encoded replies, for <see cref="BatchCodec.ReadReplies"/>.</summary>
    public ReadOnlyMemory<byte> Replies { get; } = replies;

    public void Release() => Batch?.Release();
}
