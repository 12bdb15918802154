using Cluster.Shards.Threads;

namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// Large writes of this node's clients. A record blocks all later ones until a majority has it. So the arguments go to the voters first,
/// and the write is submitted once the leader and a majority have them. Only its own lane waits meanwhile.
/// Invariants:
/// W1 A lane's batches leave in the order of arrival.
/// W2 After <paramref name="stallMicros"/> without progress, a batch is submitted with its arguments like any other.
/// One batch is sent at a time. A crash loses only writes that were never submitted.
/// </summary>
internal sealed class LargeWrites(int shard, Guid self, IShardPeers peers, int largeBytes, long stallMicros)
{
    /// <summary>While more than this is waiting, further batches are rejected.</summary>
    private const long BytesMax = 512L << 20;

    private readonly Dictionary<object, RingDeque<CommandBatch>> _lanes = [];

    /// <summary>Lanes whose first batch is large and has to be sent.</summary>
    private readonly Queue<object> _turns = new();

    private readonly List<(Guid To, ArgumentsAhead Message)> _sending = [];
    private readonly List<Guid> _held = [];
    private long _sent;
    private long _progressAt;
    private long _bytes;

    /// <summary>Batches that wait, those behind large ones included.</summary>
    public int Count { get; private set; }

    public bool IsFull => _bytes > BytesMax;

    /// <summary>Whether the batch has to be given to <see cref="Add"/>.</summary>
    public bool Takes(CommandBatch batch) => IsLarge(batch) || (_lanes.Count > 0 && _lanes.ContainsKey(batch.Owner!.Lane));

    /// <summary>A named write may be repeated with other arguments under the same stamp, so it is never sent ahead.</summary>
    private bool IsLarge(CommandBatch batch) => batch.ArgumentBytes >= largeBytes && batch.Stamp.IsPresent && !batch.Attempt.IsExplicit;

    public void Add(CommandBatch batch)
    {
        object lane = batch.Owner!.Lane;
        if (!_lanes.TryGetValue(lane, out var line))
        {
            _lanes.Add(lane, line = new RingDeque<CommandBatch>());
            _turns.Enqueue(lane);
        }

        line.PushBack(batch);
        _bytes += batch.ArgumentBytes;
        Count++;
    }

    /// <summary>Sends the arguments of the next batch unless some are in flight.</summary>
    public void Begin(ReadOnlySpan<Member> voters, long now)
    {
        if (_sending.Count > 0 || _turns.Count == 0) return;
        var batch = _lanes[_turns.Peek()][0];
        (_sent, _progressAt) = (0, now);
        _held.Clear();
        foreach (var voter in voters)
        {
            if (voter.Node == self) continue;
            var message = new ArgumentsAhead(batch);
            _sending.Add((voter.Node, message));
            peers.Send(voter.Node, shard, message);
        }
    }

    public void Held(Guid node, SessionStamp stamp, long now)
    {
        if (_sending.Count == 0 || _sending[0].Message.Stamp != stamp || _held.Contains(node)) return;
        _held.Add(node);
        _progressAt = now;
    }

    /// <summary>
    /// Takes the large batch whose arguments have arrived or stalled, and the small batches after it in its lane. The first has
    /// <see cref="BatchArguments.AheadAt"/>. This node counts towards the majority.
    /// </summary>
    public bool TryTake(Guid? leader, int majority, long now, Queue<CommandBatch> into)
    {
        if (_turns.Count == 0) return false;
        bool isThere = _held.Count + 1 >= majority && (leader is not { } node || node == self || _held.Contains(node));
        if (!isThere && IsProgressing(now)) return false;
        object lane = _turns.Dequeue();
        var line = _lanes[lane];
        line[0].Arguments.AheadAt = [.. _held];
        do Take(line, into);
        while (line.Count > 0 && !IsLarge(line[0]));
        if (line.Count > 0) _turns.Enqueue(lane);
        else _lanes.Remove(lane);
        _sending.Clear();
        return true;
    }

    /// <summary>Takes all batches, each lane in order.</summary>
    public void TakeAll(Queue<CommandBatch> into)
    {
        foreach (var line in _lanes.Values)
            while (line.Count > 0) Take(line, into);
        _lanes.Clear();
        _turns.Clear();
        _sending.Clear();
    }

    private bool IsProgressing(long now)
    {
        long sent = 0;
        foreach (var (_, message) in _sending) sent += message.Sent;
        if (sent > _sent) (_sent, _progressAt) = (sent, now);
        return now - _progressAt < stallMicros;
    }

    private void Take(RingDeque<CommandBatch> line, Queue<CommandBatch> into)
    {
        var batch = line.PopFront();
        _bytes -= batch.ArgumentBytes;
        Count--;
        into.Enqueue(batch);
    }
}
