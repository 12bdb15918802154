using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Threads;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// Collects the single writes that connections have for one shard during a pass of a loop, and submits them as one batch (C29). They then
/// share its stamp, its forwarding and its wait. Data commands also share a record and their pages (C21). Thread-safe.
/// Invariant: while a batch is being filled, this is posted to a loop.
/// </summary>
internal sealed class WriteCombiner(ShardQueue queue, CombinerCounters counters, TimeProvider time) : IThreadPoolWorkItem
{
    public const int PartsMax = 32;

    /// <summary>Far below the age at which a shard may have forgotten a session, and could not decide a retry of it.</summary>
    public static readonly TimeSpan SessionAgeMax = TimeSpan.FromMinutes(1);

    public static readonly TimeSpan Suspension = TimeSpan.FromMilliseconds(50);

    private readonly Lock _gate = new();
    private readonly Stack<CombinedBatch> _spare = new();
    private CombinedBatch? _filling;
    private long? _suspendedAt;

    /// <inheritdoc cref="ConnectionSession.Random"/>
    public Random? Random { get; init; }

    /// <summary>On true the batch will be completed like a submitted one.</summary>
    public bool TryAdd(CommandBatch batch, WorkLoop loop)
    {
        CombinedBatch combined;
        int parts;
        lock (_gate)
        {
            if (_filling is null && !loop.HasOtherWork) return false;
            if (_suspendedAt is { } since && time.GetElapsedTime(since) < Suspension) return false;
            _suspendedAt = null;
            (combined = _filling ??= TakeSpare()).Add(batch);
            if ((parts = combined.Count) == PartsMax) _filling = null;
        }

        if (parts == 1) loop.PostUrgent(this);
        else if (parts == PartsMax) combined.Submit();
        return true;
    }

    public void Submit(CommandBatch batch, int writes)
    {
        if (!queue.Submit(batch))
        {
            counters.CountRefused(writes);
            batch.Reject(ShardQueue.FullError);
        }
        else if (writes > 1)
        {
            counters.CountCombined(writes);
        }
    }

    /// <summary>A batch was taken apart, which has cost its later commands a commit's time. The next ones would likely be too.</summary>
    public void Suspend()
    {
        lock (_gate) _suspendedAt = time.GetTimestamp();
    }

    public void Reuse(CombinedBatch combined)
    {
        lock (_gate) _spare.Push(combined);
    }

    void IThreadPoolWorkItem.Execute()
    {
        CombinedBatch? combined;
        lock (_gate) (combined, _filling) = (_filling, null);
        combined?.Submit();
    }

    private CombinedBatch TakeSpare()
    {
        long now = time.GetTimestamp();
        while (_spare.TryPop(out var spare))
            if (time.GetElapsedTime(spare.CreatedAt, now) < SessionAgeMax) return spare;
        return new CombinedBatch(this, now);
    }
}
