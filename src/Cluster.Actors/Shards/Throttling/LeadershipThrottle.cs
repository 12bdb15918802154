namespace Cluster.Actors.Shards;

/// <summary>How many shards of a node may change their leader at once for the sake of balance: each is without one for some milliseconds. Any thread.</summary>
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
