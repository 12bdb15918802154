using System.Buffers;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Threads;
using Cluster.Storage.Sessions;

namespace Cluster.Shards.Execution.Sessions;

/// <summary>
/// A leader's copies of the replies that no record carries, because their batches ended with writes that changed nothing (C77).
/// A copy stays until the client's node has the reply, or a later write of the session takes it into the log. Owned by the shard's actor.
/// </summary>
internal sealed class UnrecordedReplies
{
    private readonly Dictionary<Guid, Copies> _sessions = [];
    private long _bytes;
    private long _sweepsAt;

    /// <summary>Beyond this, later writes wait for the replies instead.</summary>
    private static long BytesMax => MemoryBudget.Scale(16L << 20);

    public bool IsEmpty => _sessions.Count == 0;

    /// <summary>The evaluation of that batch begins. What an earlier attempt has answered, to it or to later batches, is void.</summary>
    public void Begin(CommandBatch batch)
    {
        if (Find(batch) is not { } copies) return;
        while (copies.Count > 0 && copies[copies.Count - 1].Sequence >= batch.Stamp.Sequence) Release(copies.PopBack());
    }

    /// <param name="items">Empty if the replies cannot be kept.</param>
    public void Add(SessionStamp stamp, ReadOnlySpan<byte> items, bool fitsStamp)
    {
        if (!_sessions.TryGetValue(stamp.Id, out var copies)) _sessions.Add(stamp.Id, copies = new Copies());
        copies.IsRecent = true;
        if (copies.Line.Count == SessionLimits.Window) Release(copies.Line.PopFront());
        byte[]? bytes = items.IsEmpty || _bytes > BytesMax ? null : ArrayPool<byte>.Shared.Rent(items.Length);
        if (bytes is not null) items.CopyTo(bytes);
        _bytes += bytes?.Length ?? 0;
        copies.Line.PushBack(new Copy(stamp.Sequence, bytes, items.Length, fitsStamp));
    }

    /// <summary>Whether an earlier batch of the session has replies that may be on their way, and that are not kept here.</summary>
    public bool LacksAnyBefore(CommandBatch batch)
    {
        if (Find(batch) is not { } copies) return false;
        for (int i = 0; i < copies.Count; i++)
            if (copies[i].Bytes is null) return true;
        return false;
    }

    /// <summary>Takes the oldest copy that the client's node may still need. The caller releases it.</summary>
    public bool TryTakeBefore(CommandBatch batch, out Copy copy)
    {
        var copies = Find(batch);
        bool hasAny = copies is { Count: > 0 } && copies[0].Sequence < batch.Stamp.Sequence;
        copy = hasAny ? copies!.PopFront() : default;
        return hasAny;
    }

    public void Release(in Copy copy)
    {
        if (copy.Bytes is null) return;
        _bytes -= copy.Bytes.Length;
        ArrayPool<byte>.Shared.Return(copy.Bytes);
    }

    /// <summary>Forgets the sessions that have added nothing for a whole period. Their replies have arrived or timed out.</summary>
    public void Sweep(long now, long periodMicros)
    {
        if (now < _sweepsAt) return;
        _sweepsAt = now + periodMicros;
        foreach (var (id, copies) in _sessions)
        {
            if (!copies.IsRecent) Remove(id, copies);
            copies.IsRecent = false;
        }
    }

    public void Clear()
    {
        foreach (var (id, copies) in _sessions) Remove(id, copies);
    }

    /// <summary>The copies of the batch's session, without those whose replies have arrived.</summary>
    private RingDeque<Copy>? Find(CommandBatch batch)
    {
        if (IsEmpty || !_sessions.TryGetValue(batch.Stamp.Id, out var copies)) return null;
        long answered = batch.Attempt.AnsweredThrough;
        while (copies.Line.Count > 0 && copies.Line[0].Sequence <= answered) Release(copies.Line.PopFront());
        return copies.Line;
    }

    private void Remove(Guid id, Copies copies)
    {
        while (copies.Line.Count > 0) Release(copies.Line.PopFront());
        _sessions.Remove(id);
    }

    /// <param name="Bytes">Begins with the <see cref="ReplyItems"/>. Null if they are not kept.</param>
    public readonly record struct Copy(long Sequence, byte[]? Bytes, int Length, bool FitsStamp);

    private sealed class Copies
    {
        public RingDeque<Copy> Line { get; } = new();

        public bool IsRecent { get; set; }
    }
}
