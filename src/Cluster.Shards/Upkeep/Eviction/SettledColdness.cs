using Cluster.Shards.Status;

namespace Cluster.Shards.Upkeep.Eviction;

/// <summary>
/// A shard's grades as far as the other leaders have heard and answered them (C61). Grades that fall count at once, and grades that rise
/// count after one to two round trips of the nodes' reports. Those of an earlier term or policy can only delay an eviction.
/// </summary>
internal sealed class SettledColdness
{
    private const long RoundTripMicros = 4_000_000;

    private Coldness _older, _newer;
    private long _agesAt;

    public Coldness Of(Coldness present, long now)
    {
        if (!_older.IsKnown) (_older, _newer, _agesAt) = (present, present, now + RoundTripMicros);
        if (now >= _agesAt) (_older, _newer, _agesAt) = (_newer, present, now + RoundTripMicros);
        var settled = default(Coldness);
        for (int part = 0; part < Coldness.Parts; part++) settled = settled.With(part, Math.Min(present[part], _older[part]));
        return settled;
    }
}
