using Cluster.Commands.Collections;
using Cluster.Replication;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;

namespace Cluster.Actors.Peers;

/// <summary>
/// The queue of messages sent in parts: one per shard and type at a time, round-robin. Small messages go between the parts, except
/// forwards and records that follow a large one of the same shard, which must stay in order. Owned by the link's actor.
/// </summary>
internal sealed class LargeItems
{
    private readonly Dictionary<Line, Queue<Entry>> _lines = [];
    private readonly Queue<Line> _turns = new();
    private readonly Dictionary<Line, LargeItem> _current = [];

    private readonly record struct Line(int Shard, Type Type);

    private readonly record struct Entry(IShardMessage Message, int Bytes);

    public bool IsEmpty => _turns.Count == 0;

    /// <summary>The next chunk must wait for it.</summary>
    public bool HasSnapshot { get; private set; }

    /// <summary>Whether the message has to be given to <see cref="Add"/>.</summary>
    public bool Takes(int shard, IShardMessage message, int wholeBytesMax) =>
        PeerItem.BytesOf(message) > wholeBytesMax
            || (_lines.Count > 0 && message is ForwardRequest or PullAnswerMessage
                && _lines.ContainsKey(new Line(shard, message.GetType())));

    public void Add(int shard, IShardMessage message, int bytes)
    {
        var line = new Line(shard, message.GetType());
        HasSnapshot |= message is SnapshotAnswer;
        if (!_lines.TryGetValue(line, out var waiting))
        {
            _lines.Add(line, waiting = new Queue<Entry>());
            _turns.Enqueue(line);
        }

        waiting.Enqueue(new Entry(message, bytes));
    }

    /// <summary>
    /// The next large message. Returns null if the shard's next message is small; <see cref="TakeSmall"/> then returns it.
    /// </summary>
    public LargeItem? Next(out int shard)
    {
        var line = _turns.Peek();
        shard = line.Shard;
        if (_current.TryGetValue(line, out var item)) return item;
        var message = _lines[line].Peek().Message;
        if (PeerItem.BytesOf(message) <= PeerItem.PartBytesMax) return null;
        _current.Add(line, item = new LargeItem(message));
        return item;
    }

    public IShardMessage TakeSmall(out int bytes)
    {
        var line = _turns.Peek();
        var entry = _lines[line].Dequeue();
        EndTurn(line);
        bytes = entry.Bytes;
        return entry.Message;
    }

    /// <summary>Records a sent part. Returns the message's accounted size after its last part, otherwise 0.</summary>
    public int EndPiece()
    {
        var line = _turns.Peek();
        int bytes = 0;
        if (_current[line].IsSent)
        {
            _current.Remove(line, out var sent);
            sent!.Dispose();
            bytes = _lines[line].Dequeue().Bytes;
        }

        EndTurn(line);
        return bytes;
    }

    /// <summary>Drops all messages and releases their bytes from the port's count.</summary>
    public void DropAll(LinkPort port)
    {
        foreach (var (line, waiting) in _lines)
        {
            foreach (var entry in waiting)
            {
                port.Done(entry.Bytes);
                if (_current.Remove(line, out var begun)) begun.Dispose();
                else entry.Message.Release();
            }
        }

        _lines.Clear();
        _turns.Clear();
        HasSnapshot = false;
    }

    private void EndTurn(Line line)
    {
        _turns.Dequeue();
        if (_lines[line].Count > 0) _turns.Enqueue(line);
        else if (_lines.Remove(line) && line.Type == typeof(SnapshotAnswer)) HasSnapshot = false;
    }
}
