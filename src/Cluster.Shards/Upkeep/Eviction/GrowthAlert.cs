namespace Cluster.Shards.Upkeep.Eviction;

/// <summary>
/// Notices that the data of all shards changes near the bound. Some shard is then taken to grow, and this one may have to evict for it at
/// any moment. Owned by the shard's actor.
/// </summary>
internal sealed class GrowthAlert
{
    private const long LastsMicros = 1_000_000;

    private long _overshoot;
    private long _endsAt;

    public bool IsOn(long now) => now < _endsAt;

    /// <param name="overshoot">How many bytes the data is above the bound.</param>
    /// <param name="slack">How many bytes below the bound count as near.</param>
    public void Note(long overshoot, long slack, long now)
    {
        if (overshoot > -slack && overshoot != _overshoot) _endsAt = now + LastsMicros;
        _overshoot = overshoot;
    }
}
