using System.Collections.Concurrent;
using Akka.Actor;
using Cluster.Actors.Shards;

namespace Cluster.Actors.Peers;

/// <summary>
/// The way into one link, for any thread: a bounded queue, and one cached message to the link's actor whenever the queue stops
/// being empty. A message costs no envelope of its own, and all that gathers while the link works goes into its next frames.
/// Two lanes, in order each: what carries records or clients' commands, and the small rest, by which replicas stay in touch. The rest may overtake, or
/// a value of 64 MiB on its way would look like a leader that is dead. Chunks of snapshots have a lane of their own, behind both.
/// </summary>
internal sealed class LinkPort(IActorRef link, long waitingBytesMax) : IThreadPoolWorkItem
{
    private readonly ConcurrentQueue<(int Shard, ShardMessage Message, int Bytes)> _bulk = new();
    private readonly ConcurrentQueue<(int Shard, ShardMessage Message, int Bytes)> _urgent = new();
    private readonly ConcurrentQueue<(int Shard, ShardMessage Message, int Bytes)> _snapshots = new();
    /// <summary>Large messages that may wait, in bytes, in multiples of what others may.</summary>
    private const int LargeShare = 4;

    private long _waitingBytes;
    private long _largeBytes;
    private long _dropped;
    private int _woken;

    public IActorRef Link { get; } = link;

    /// <summary>Messages that found the queue full or the link closed.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    public long WaitingBytes => Interlocked.Read(ref _waitingBytes) + Interlocked.Read(ref _largeBytes);

    public bool IsWakePending => Volatile.Read(ref _woken) != 0;

    public bool HasBulk => !_bulk.IsEmpty;

    public void Put(int shard, ShardMessage message)
    {
        int bytes = PeerItem.BytesOf(message);
        // Large messages are counted by themselves: one on its way must not shut the port to what replicas stay in touch by. One that finds room is taken whole,
        // however large: it could never be sent otherwise.
        long limit = IsLarge(bytes) ? LargeShare * waitingBytesMax : waitingBytesMax;
        if (Interlocked.Add(ref CounterOf(bytes), bytes) - bytes > limit)
        {
            Interlocked.Add(ref CounterOf(bytes), -bytes);
            Drop(message);
            return;
        }

        (message is SnapshotAnswer ? _snapshots : IsUrgent(message) ? _urgent : _bulk).Enqueue((shard, message, bytes));
        if (Interlocked.Exchange(ref _woken, 1) == 0) ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
    }

    /// <summary>The link is woken behind the sockets and clients that are ready now. What they send then shares its frame.</summary>
    void IThreadPoolWorkItem.Execute() => Link.Tell(PeerLink.Wake.Instance, ActorRefs.NoSender);

    /// <summary>The link's actor, before it empties the queue: what is put from now on wakes it again.</summary>
    public void Rearm() => Interlocked.Exchange(ref _woken, 0);

    public bool TryTakeUrgent(out int shard, out ShardMessage message) => TryTake(_urgent, out shard, out message, out _);

    /// <param name="shard">It belongs to.</param>
    /// <param name="message">The caller's now.</param>
    /// <param name="bytes">What it has counted for. It does no longer, unless the caller gives it to <see cref="Keep"/>.</param>
    public bool TryTakeBulk(out int shard, out ShardMessage message, out int bytes) => TryTake(_bulk, out shard, out message, out bytes);

    public bool TryTakeSnapshot(out int shard, out ShardMessage message) => TryTake(_snapshots, out shard, out message, out _);

    /// <summary>A message of that size was taken and waits on in the link, until <see cref="Done"/>.</summary>
    public void Keep(int bytes) => Interlocked.Add(ref CounterOf(bytes), bytes);

    public void Done(int bytes) => Interlocked.Add(ref CounterOf(bytes), -bytes);

    private static bool IsLarge(int bytes) => bytes > PeerItem.WholeBytesMax;

    private ref long CounterOf(int bytes) => ref IsLarge(bytes) ? ref _largeBytes : ref _waitingBytes;

    private static bool IsUrgent(ShardMessage message) =>
        message is PullMessage or AckMessage or VoteRequestMessage or VoteReplyMessage or ArgumentsHeld or LeaderNoticeMessage or TimeoutNowMessage or SnapshotRequest or PullAnswerMessage { Bytes: null };

    private bool TryTake(ConcurrentQueue<(int Shard, ShardMessage Message, int Bytes)> from, out int shard, out ShardMessage message, out int bytes)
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
        while (TryTakeUrgent(out _, out var message) || TryTakeBulk(out _, out message, out _) || TryTakeSnapshot(out _, out message)) Drop(message);
    }

    private void Drop(ShardMessage message)
    {
        Interlocked.Increment(ref _dropped);
        message.Release();
    }
}
