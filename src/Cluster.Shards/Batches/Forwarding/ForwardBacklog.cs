using Cluster.Shards.Clocks;

namespace Cluster.Shards.Batches.Forwarding;

/// <summary>
/// Limits the forwarded bytes that wait in the link. There a write can no longer be rejected definitely, and it delays the node's other
/// commands. Owned by the shard's actor, except for <see cref="Left"/>.
/// </summary>
internal sealed class ForwardBacklog(ShardSettings settings, TimeProvider time)
{
    private const long BytesMin = 256L << 10, BytesMax = 32L << 20;

    private readonly Credit _credit = new(BytesMin, BytesMax, (long)settings.WriteTimeout.TotalMicroseconds / 10);
    private readonly MonotonicClock _clock = new(time);
    private long _left;
    private long _requestsLeft;
    private long _fullAt = long.MinValue;

    /// <summary>How many requests the link has sent or dropped. They leave in the order of their numbers.</summary>
    public long RequestsLeft => Volatile.Read(ref _requestsLeft);

    /// <summary>The timeout of a batch that had to wait for room starts again, as that of a value that was sent ahead.</summary>
    public bool TryEnter(CommandBatch batch, int bytes)
    {
        long now = _clock.Now;
        _credit.RepayTo(Volatile.Read(ref _left), now);
        if (!_credit.HasRoom)
        {
            _fullAt = now;
            return false;
        }

        if (batch.Progress.SubmittedAt <= _fullAt && !batch.Attempt.MayBeAppended && !batch.Progress.HasLostLink)
            batch.Progress.SubmittedAt = now;
        _credit.Spend(bytes, now);
        return true;
    }

    /// <summary>The link has sent or dropped a request. Any thread.</summary>
    public void Left(int bytes)
    {
        Interlocked.Add(ref _left, bytes);
        Interlocked.Increment(ref _requestsLeft);
    }
}
