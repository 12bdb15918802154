namespace Cluster.Actors.Shards;

/// <summary>
/// Limits the concurrent automatic leadership transfers of a node. Each pauses a shard for some milliseconds. Thread-safe.
/// </summary>
internal sealed class LeadershipThrottle(int atOnceMax)
{
    private int _count;

    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _count) <= atOnceMax) return true;
        Interlocked.Decrement(ref _count);
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _count);
}
