namespace Cluster.Server.Redis.Pipeline;

/// <summary>
/// The rounds between a connection's reader and its writer. Only the reader advances the tail and only the writer the head, so neither
/// takes a lock for a round. The ring is small, so a client that does not read stops its own reader, and holds little memory.
/// </summary>
internal sealed class RoundRing(ConnectionLane lane)
{
    /// <summary>Rounds that may wait for their replies: enough to keep a pipelining client and the log's group commit busy.</summary>
    public const int RoundsMax = 8;

    private readonly ReplyRound?[] _rounds = new ReplyRound?[RoundsMax];
    private long _head;
    private long _tail;
    private long _reusedAt;

    /// <summary>The reader holds it while it fills and submits a round. The writer takes it to learn that none is on its way.</summary>
    public Lock Submitting { get; } = new();

    /// <summary>The number of the oldest round that is not written.</summary>
    public long Head => Volatile.Read(ref _head);

    /// <summary>The number of submitted rounds.</summary>
    public long Tail => Volatile.Read(ref _tail);

    public bool IsEmpty => Head >= Tail;

    public bool IsHeadComplete => !IsEmpty && this[_head].IsComplete;

    public ReplyRound this[long number] => _rounds[number % RoundsMax]!;

    /// <summary>The round for the reader to fill. The ring must not be full.</summary>
    public ReplyRound Next => _rounds[_tail % RoundsMax] ??= new ReplyRound(lane);

    public void AdvanceTail() => Volatile.Write(ref _tail, _tail + 1);

    public void AdvanceHead() => Volatile.Write(ref _head, _head + 1);

    /// <summary>For an empty ring. A client that waits for each reply thus has one round, which stays in the processor's cache.</summary>
    public void ReuseLastRound()
    {
        ref var next = ref _rounds[_tail % RoundsMax];
        ref var last = ref _rounds[(_tail + RoundsMax - 1) % RoundsMax];
        if (_reusedAt != _tail) (next, last, _reusedAt) = (last, next, _tail);
    }
}
