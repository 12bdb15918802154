using System.Collections.Concurrent;
using Akka.Actor;
using Cluster.Actors.Peers.Requests;
using Cluster.Replication;
using Cluster.Replication.Rounds;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica;
using Cluster.Shards.Threads;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Shards.Wire;

namespace Cluster.Actors.Peers;

/// <summary>
/// A link's thread-safe, bounded input queue. One cached message wakes the link's actor when the queue becomes non-empty, so messages need
/// no envelope and are batched into frames.
/// There are four ordered lanes. Small urgent messages overtake records and client commands; otherwise a 64 MiB value in transit would
/// make a leader look dead. Records and commands take turns. Snapshot chunks have the lowest priority.
/// </summary>
internal sealed class LinkPort(IActorRef link, long waitingBytesMax) : IThreadPoolWorkItem
{
    private readonly ConcurrentQueue<(int Shard, IShardMessage Message, int Bytes)> _bulk = new();
    private readonly ConcurrentQueue<(int Shard, IShardMessage Message, int Bytes)> _records = new();
    private readonly ConcurrentQueue<(int Shard, IShardMessage Message, int Bytes)> _urgent = new();
    private readonly ConcurrentQueue<(int Shard, IShardMessage Message, int Bytes)> _snapshots = new();
    /// <summary>The byte limit for queued large messages, as a multiple of the limit for others.</summary>
    private const int LargeShare = 4;

    private long _waitingBytes;
    private long _largeBytes;
    private long _dropped;
    private int _woken;
    private bool _recordsFirst;

    public IActorRef Link { get; } = link;

    /// <summary>Messages that found the queue full or the link closed.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    public long WaitingBytes => Interlocked.Read(ref _waitingBytes) + Interlocked.Read(ref _largeBytes);

    public bool IsWakePending => Volatile.Read(ref _woken) != 0;

    public bool HasBulk => !_bulk.IsEmpty || !_records.IsEmpty;

    public void Put(int shard, IShardMessage message)
    {
        int bytes = PeerItem.BytesOf(message);
        var lane = message is SnapshotAnswer ? _snapshots : IsUrgent(message) ? _urgent : message is PullAnswerMessage ? _records : _bulk;
        // Large messages have their own budget, so they cannot block heartbeats and votes. If any budget is left, a message is accepted
        // whatever its size; otherwise it could never be sent.
        long limit = IsLarge(bytes) ? LargeShare * waitingBytesMax : waitingBytesMax;
        if (lane == _urgent || lane == _records) limit += limit / (lane == _urgent ? 4 : 8); // commands cannot crowd them out
        if (Interlocked.Add(ref CounterOf(bytes), bytes) - bytes > limit)
        {
            Interlocked.Add(ref CounterOf(bytes), -bytes);
            Drop(message);
            return;
        }

        lane.Enqueue((shard, message, bytes));
        Wake();
    }

    public void Wake()
    {
        if (Interlocked.Exchange(ref _woken, 1) != 0) return;
        if (WorkLoop.Current is { } loop) loop.Defer(this);
        else NodePools.Shards.Post(this);
    }

    /// <summary>Wakes the link after the sockets and clients that are already runnable, so that their messages share its frame.</summary>
    void IThreadPoolWorkItem.Execute() => Link.Tell(PeerLink.Wake.Instance, ActorRefs.NoSender);

    /// <summary>Called by the link's actor before it drains the queue, so that later messages wake it again.</summary>
    public void Rearm() => Interlocked.Exchange(ref _woken, 0);

    public bool TryTakeUrgent(out int shard, out IShardMessage message) => TryTake(_urgent, out shard, out message, out _);

    /// <summary>
    /// Transfers a message to the caller. Its <paramref name="bytes"/> stop counting against the limit unless passed to <see cref="Keep"/>.
    /// </summary>
    public bool TryTakeBulk(out int shard, out IShardMessage message, out int bytes)
    {
        _recordsFirst = !_recordsFirst || _bulk.IsEmpty;
        return TryTake(_recordsFirst && !_records.IsEmpty ? _records : _bulk, out shard, out message, out bytes);
    }

    public bool TryTakeSnapshot(out int shard, out IShardMessage message, out int bytes) =>
        TryTake(_snapshots, out shard, out message, out bytes);

    /// <summary>Keeps counting a dequeued message against the limit until <see cref="Done"/>.</summary>
    public void Keep(int bytes) => Interlocked.Add(ref CounterOf(bytes), bytes);

    public void Done(int bytes) => Interlocked.Add(ref CounterOf(bytes), -bytes);

    private static bool IsLarge(int bytes) => bytes > MessageLimits.WholeBytesMax;

    private ref long CounterOf(int bytes) => ref IsLarge(bytes) ? ref _largeBytes : ref _waitingBytes;

    public static bool IsUrgent(IShardMessage message) =>
        message is Pull or Ack or VoteRequest or VoteReply or ArgumentsHeld or LeaderNotice or TimeoutNow or SnapshotRequest
            or ReplicaStatusMessage or RollCallMessage or PullAnswerMessage { Bytes: null } or StreamPiece { IsUrgent: true }
            or ForwardReply { Outcome: ForwardOutcome.Pending } or ReadRounds.PendingQuestion or ReadAnswer;

    private bool TryTake(
        ConcurrentQueue<(int Shard, IShardMessage Message, int Bytes)> from, out int shard, out IShardMessage message, out int bytes)
    {
        if (from.TryDequeue(out var item))
        {
            Done(item.Bytes);
            (shard, message, bytes) = item;
            return true;
        }

        (shard, message, bytes) = (0, null!, 0);
        return false;
    }

    public void DropAll()
    {
        while (TryTakeUrgent(out _, out var message) || TryTakeBulk(out _, out message, out _)
            || TryTakeSnapshot(out _, out message, out _))
            Drop(message);
    }

    private void Drop(IShardMessage message)
    {
        Interlocked.Increment(ref _dropped);
        message.Release();
    }
}
