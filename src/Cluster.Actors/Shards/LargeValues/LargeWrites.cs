using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// Large writes of this node's clients. A record stands in the way of all that follow it until a majority has it whole; so the bytes go to the replicas first, and the
/// write takes its place among the others once a majority, the leader among them, has them. Until then it has not taken effect, and nothing behind it in its lane does;
/// other lanes go on.
///
/// Invariants:
///   W1  a lane's batches leave in the order in which they came;
///   W2  a batch waits for as long as its bytes get on, and not for longer than <see cref="PatienceMicros"/> without that: then it goes on with them, as any other.
/// One is on its way at a time. Nothing here is durable: what a crash of this node leaves was never submitted. Owned by the shard's actor.
/// </summary>
internal sealed class LargeWrites(int shard, Guid self, IShardPeers peers, int largeBytes)
{
    /// <summary>More than this that waits here is refused.</summary>
    private const long BytesMax = 512L << 20;

    private const long PatienceMicros = 1_000_000;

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

    /// <summary>
    /// One that a client has named itself may come again with other arguments under the same name, so it does not go ahead under that.
    /// </summary>
    private bool IsLarge(CommandBatch batch) => batch.ArgumentBytes >= largeBytes && batch.HasStamp && !batch.IsExplicit;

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

    /// <summary>Sends the next one's bytes if none are on their way.</summary>
    public void Begin(ReadOnlySpan<Core.Member> voters, long now)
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
    /// The large batch whose bytes are where they are needed, or do not get there, and what may follow it, in order. The first has <see cref="CommandBatch.ArgumentsAt"/>.
    /// </summary>
    /// <param name="leader">Null: nobody is known to lead.</param>
    /// <param name="majority">Of the voters; this node counts as one.</param>
    /// <param name="now">µs.</param>
    /// <param name="into">Gets them.</param>
    public bool TryTake(Guid? leader, int majority, long now, List<CommandBatch> into)
    {
        if (_turns.Count == 0) return false;
        bool isThere = _held.Count + 1 >= majority && (leader is not { } node || node == self || _held.Contains(node));
        if (!isThere && IsGettingOn(now)) return false;
        object lane = _turns.Dequeue();
        var line = _lanes[lane];
        line[0].ArgumentsAt = [.. _held];
        do Take(line, into);
        while (line.Count > 0 && !IsLarge(line[0]));
        if (line.Count > 0) _turns.Enqueue(lane);
        else _lanes.Remove(lane);
        _sending.Clear();
        return true;
    }

    /// <summary>This replica ends: all of them, of each lane in order.</summary>
    public void TakeAll(List<CommandBatch> into)
    {
        foreach (var line in _lanes.Values)
            while (line.Count > 0) Take(line, into);
        _lanes.Clear();
        _turns.Clear();
        _sending.Clear();
    }

    private bool IsGettingOn(long now)
    {
        long sent = 0;
        foreach (var (_, message) in _sending) sent += message.Sent;
        if (sent > _sent) (_sent, _progressAt) = (sent, now);
        return now - _progressAt < PatienceMicros;
    }

    private void Take(RingDeque<CommandBatch> line, List<CommandBatch> into)
    {
        var batch = line.PopFront();
        _bytes -= batch.ArgumentBytes;
        Count--;
        into.Add(batch);
    }
}
