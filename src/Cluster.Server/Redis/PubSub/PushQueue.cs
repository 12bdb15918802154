using System.Buffers;
using Cluster.Commands.Protocol;
using Cluster.Server.Redis.Pipeline;
using Cluster.Shards.Threads;

namespace Cluster.Server.Redis.PubSub;

/// <summary>A piece of a connection's pushes.</summary>
/// <param name="After">The number of rounds whose replies go first.</param>
/// <param name="IsShared">The array is a payload that other connections send too. Otherwise it is pooled.</param>
internal record struct PushSegment(byte[] Bytes, int Length, long After, bool IsShared);

/// <summary>
/// What a connection sends without being asked: messages, invalidations and the lines of MONITOR. Any thread adds, and the connection's
/// writer takes. Adding never waits for the client. Past the limit the client loses its connection.
/// A push follows the replies of the commands that had begun when it was added, and precedes later replies. Otherwise a client could
/// cache a value after its invalidation.
/// </summary>
internal sealed class PushQueue(RespConnection connection, ConnectionLane lane, RespServices services)
    : IBufferWriter<byte>
{
    private const int SegmentBytes = 4096;

    private readonly Lock _lock = new();
    private readonly Queue<PushSegment> _full = new();
    private PushSegment _open;
    private long _after;
    private long _bytes;
    private bool _isClosed;
    private string? _droppedBecause;

    /// <summary>The memory of the pushes that are not yet written.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>If true, the caller writes whole pushes to this buffer and then calls <see cref="End"/>.</summary>
    /// <param name="bytes">About as many as will be written.</param>
    public bool TryBegin(long bytes)
    {
        _lock.Enter();
        if (!_isClosed && _bytes + bytes > services.Guard.Limits.PushBytesMax)
            Drop("the client reads its messages too slowly (cluster.resp.max-push-buffer)");
        // A publisher can fill the queues faster than the clients' pool gets to an eviction.
        else if (_bytes > ReplySink.SliceBytes && services.Guard.IsOverrun)
            Drop("clients hold too much memory, and this one has unread messages (cluster.memory-limit)");

        if (_isClosed)
        {
            _lock.Exit();
            return false;
        }

        _after = connection.RoundsBegun;
        if (_open.After != _after) Seal();
        return true;
    }

    /// <summary>Takes no further push, and ends the connection soon.</summary>
    public void Drop(string reason)
    {
        lock (_lock)
        {
            if (_isClosed) return;
            Close();
            _droppedBecause = reason;
        }

        // Closing may continue the connection on this thread, which holds the broker's lock.
        NodePools.PostForClients(DropConnection);
    }

    public void End(ref RespOutput output)
    {
        try
        {
            output.Flush();
        }
        finally
        {
            _lock.Exit();
        }

        lane.Completed.Set();
    }

    /// <summary>Adds a bulk string without copying it.</summary>
    public void AddShared(ref RespOutput output, byte[] payload)
    {
        output.BulkHeader(payload.Length);
        output.Flush();
        Seal();
        Charge(payload.Length);
        _full.Enqueue(new PushSegment(payload, payload.Length, _after, IsShared: true));
        output.Raw("\r\n"u8);
    }

    /// <summary>The caller passes the segment to <see cref="Release"/>. It takes all that are due before it writes a reply.</summary>
    public bool TryTake(long roundsWritten, out PushSegment segment)
    {
        lock (_lock)
        {
            if (_full.Count == 0 && _open.After <= roundsWritten) Seal();
            return _full.TryPeek(out segment) && segment.After <= roundsWritten && _full.TryDequeue(out _);
        }
    }

    public void Release(in PushSegment segment)
    {
        Charge(-segment.Bytes.Length);
        if (!segment.IsShared) ArrayPool<byte>.Shared.Return(segment.Bytes);
    }

    /// <summary>Drops the waiting pushes and all later ones.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            Seal();
            while (_full.TryDequeue(out var segment)) Release(segment);
        }
    }

    void IBufferWriter<byte>.Advance(int count) => _open.Length += count;

    Span<byte> IBufferWriter<byte>.GetSpan(int sizeHint) => Room(sizeHint).Span;

    Memory<byte> IBufferWriter<byte>.GetMemory(int sizeHint) => Room(sizeHint);

    private void DropConnection() => connection.Drop(_droppedBecause!);

    private Memory<byte> Room(int bytes)
    {
        if (_open.Bytes is null || _open.Bytes.Length - _open.Length < Math.Max(bytes, 1))
        {
            Seal();
            _open = new PushSegment(ArrayPool<byte>.Shared.Rent(Math.Max(bytes, SegmentBytes)), 0, _after, IsShared: false);
            Charge(_open.Bytes.Length);
        }

        return _open.Bytes.AsMemory(_open.Length);
    }

    private void Seal()
    {
        if (_open.Bytes is not null) _full.Enqueue(_open);
        _open = default;
    }

    private void Charge(long bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        lane.Charge(bytes);
    }
}
