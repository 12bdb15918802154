using Cluster.Shards.Batches.Routing;

namespace Cluster.Shards.Batches.Waiting;

/// <summary>Why a wait ends before its timeout.</summary>
internal enum WaitEnd
{
    None,

    /// <summary>CLIENT UNBLOCK with TIMEOUT.</summary>
    Timeout,

    /// <summary>CLIENT UNBLOCK with ERROR.</summary>
    Error,
    ClientGone,
    NodeStops,
}

/// <summary>
/// Makes a batch of one command wait (docs/design/blocking.md). The batch completes when the command is served, fails or times out.
/// The call owns the tries that are sent in the batch's place.
/// Any thread may use the public members. The others belong to the shard's actor.
/// </summary>
/// <param name="timeoutMillis">0 for ever.</param>
/// <param name="sibling">The same command's call at another shard. The public members cover it too.</param>
internal sealed class BlockedCall(ShardQueue queue, long timeoutMillis, BlockedCall? sibling = null, IWaitingClient? client = null)
    : IBatchOwner
{
    /// <summary>About 70 years. A longer timeout is none, so that a deadline cannot overflow.</summary>
    private const long TimeoutMillisMax = 1L << 41;

    private volatile bool _isWaiting;
    private volatile bool _isDone;
    private int _end;
    private volatile IBatchOwner? _clients;
    private volatile ShardQueue _queue = queue;

    /// <summary>A try has come back without a result.</summary>
    public bool IsWaiting => _isWaiting || sibling?.IsWaiting == true;

    public bool IsDone => _isDone && sibling?.IsDone != false;

    object IBatchOwner.Lane => Batch!.Owner!.Lane;

    public WaitEnd EndedBy => (WaitEnd)Volatile.Read(ref _end);

    /// <summary>The client's batch. Null unless the call has begun and is not done.</summary>
    internal CommandBatch? Batch { get; private set; }

    internal long Id { get; private set; }

    /// <summary>Monotonic µs.</summary>
    internal long Deadline { get; private set; }

    /// <summary>Its place in line, from the first leader that registered it; 0 before.</summary>
    internal long Ticket { get; set; }

    /// <summary>Of its last registration.</summary>
    internal long Epoch { get; set; }

    /// <summary>The command's value for later tries, if the leader has replaced arguments.</summary>
    internal byte[]? Replaced { get; set; }

    internal long Tries { get; set; }

    /// <summary>The try in flight.</summary>
    internal CommandBatch? Try { get; set; }

    /// <summary>The try in flight can take an element, and follows no outage. Any thread.</summary>
    internal bool MayWrite { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The last try, if an outage has failed it.</summary>
    internal CommandBatch? Failed { get; set; }

    /// <summary>It has to try again, once no try is in flight.</summary>
    internal bool IsDue { get; set; }

    internal bool HasTimedOut { get; set; }

    /// <summary>A leader has confirmed that there was nothing to take, so nil is a true reply.</summary>
    internal bool HasFoundNothing { get; set; }

    /// <summary>Returns false if the call is done, or already ends. A try in flight may still serve it.</summary>
    public bool End(WaitEnd reason)
    {
        bool ends = !_isDone && Interlocked.CompareExchange(ref _end, (int)reason, 0) == 0;
        if (ends) _queue.Interrupt(this);
        return sibling?.End(reason) == true || ends;
    }

    /// <summary>For the holder of its batch.</summary>
    public void MarkDone() => (Batch, Replaced, _isWaiting, _isDone) = (null, null, false, true);

    void IBatchOwner.Completed(CommandBatch batch) => _clients!.Completed(batch);

    /// <param name="clients">The shard's waiting clients. They get each try when it completes.</param>
    internal void Begin(IBatchOwner clients, CommandBatch batch, long id)
    {
        (_clients, Batch, Id) = (clients, batch, id);
        if (Deadline != 0) return;
        Deadline = timeoutMillis is 0 or > TimeoutMillisMax ? long.MaxValue : batch.Progress.SubmittedAt + timeoutMillis * 1000;
    }

    /// <summary>False once it has left for another shard, whose actor may be using it.</summary>
    internal bool IsWith(IBatchOwner clients) => _clients == clients && Batch is not null;

    /// <summary>It keeps its deadline and its ticket. The caller then submits its batch to that queue.</summary>
    internal void LeaveFor(ShardQueue to) => (Epoch, IsDue, _clients, _queue) = (0, false, null, to);

    /// <summary>Returns true the first time.</summary>
    internal bool MarkWaiting() => !_isWaiting && (_isWaiting = true);

    /// <summary>The error if the client has lost the right to its command.</summary>
    internal string? Refusal() => Batch![0].Kind == CommandKind.Call ? client?.RefusalOf(Batch.Arguments.CallArguments(0)) : null;
}
