using System.Runtime.InteropServices;
using Cluster.Shards.Status;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Lookup;
using Cluster.Storage.Keys.Usage;
using Cluster.Storage.Store;
using Cluster.Storage.Time;

namespace Cluster.Shards.Upkeep.Eviction;

/// <summary>
/// Chooses the keys to evict: the worst sixteenth of a sample. A sample is the next interval of the scan order in all databases, so every
/// key is looked at equally often. Owned by the shard's actor.
/// </summary>
internal sealed class VictimPool(ShardStore store, ShardCell cell, HybridClock clock)
{
    private const int SampleKeys = 512;
    private const int KeysPerVictim = 16;

    /// <summary>
    /// Under LFU a key that was just loaded has the frequency of one that nobody reads. So the low frequencies are graded by idle time too.
    /// </summary>
    private const int RareFrequencies = 8, IdleGrades = 21, OftenGrades = (byte.MaxValue - RareFrequencies) / 3 + 1;

    /// <summary>Bounds the search for a few keys with an expiry time among many without. It takes about a millisecond.</summary>
    private const long PassedKeysMax = 256 << 10;

    /// <summary>The set keeps the hashes of deleted keys too, so it is emptied at this size.</summary>
    private const int SparedKeysMax = 16 << 10;

    private readonly HashSet<KeyHash> _spared = [];
    private readonly List<SampledKey> _sample = [];
    private readonly List<long> _worth = [];
    private long _position;
    private long _samples;
    private long _passed;
    private int _next;
    private int _left;

    public void Clear() => _left = 0;

    public void BeginRound() => _passed = 0;

    /// <summary>Later samples leave the key out. As the coldest one it would otherwise take the place of a victim each time.</summary>
    public void Spare(in SampledKey key)
    {
        if (_spared.Count == SparedKeysMax) _spared.Clear();
        _spared.Add(key.Hash);
    }

    /// <summary>A key that was neither used nor changed since it was sampled. False if this round finds no further one.</summary>
    public bool TryTake(EvictionPolicy policy, out SampledKey victim) =>
        TryTakeSampled(out victim) || (TrySample(policy) && TryTakeSampled(out victim));

    /// <summary>An open store never uses a location twice (S25).</summary>
    public bool IsUnchanged(in SampledKey key) =>
        store.Find(key.Hash).Location == key.Location && store.Directory.MarkOf(key.Hash) == key.Mark && IsServed(key.Hash.Space);

    /// <summary>Also publishes how cold the sample is. Each sixteenth has the grade of its warmest key.</summary>
    public bool TrySample(EvictionPolicy policy)
    {
        long eligible = policy.IsVolatile ? store.ExpiringCount : store.Count;
        if (eligible == 0 || _passed >= PassedKeysMax) return false;
        double share = Math.Min(1, Math.Min((double)SampleKeys / eligible, (double)PassedKeysMax / store.Count));
        long end = _position + (long)Math.Ceiling(share * ScannedKey.EndPosition);
        _sample.Clear();
        foreach (var space in store.Directory.Spaces)
        {
            space.Sample(_position, Math.Min(end, ScannedKey.EndPosition), policy.IsVolatile, _sample);
            space.Sample(0, end - ScannedKey.EndPosition, policy.IsVolatile, _sample);
        }

        if (_spared.Count > 0) _sample.RemoveAll(key => _spared.Contains(key.Hash));
        (_position, _passed, _samples) = (end % ScannedKey.EndPosition, _passed + (long)(share * store.Count), _samples + 1);
        _worth.Clear();
        foreach (ref readonly var key in CollectionsMarshal.AsSpan(_sample)) _worth.Add(WorthOf(key, policy.Order));
        CollectionsMarshal.AsSpan(_worth).Sort(CollectionsMarshal.AsSpan(_sample));
        (_next, _left) = (0, 1 + _sample.Count / KeysPerVictim);
        var coldness = default(Coldness);
        for (int part = 0; part < Coldness.Parts && _sample.Count > 0; part++)
            coldness = coldness.With(part, GradeOf(_sample[((part + 1) * _sample.Count - 1) / Coldness.Parts], policy.Order));
        if (coldness.IsKnown) cell.Coldness = coldness;
        return true;
    }

    private bool IsServed(int space) => store.Databases.DatabaseOf(space) != DatabaseTable.None;

    private bool TryTakeSampled(out SampledKey victim)
    {
        while (_left > 0 && _next < _sample.Count)
        {
            if (!IsUnchanged(victim = _sample[_next++])) continue;
            _left--;
            return true;
        }

        victim = default;
        return false;
    }

    /// <summary>Times count by their powers of two.</summary>
    private long GradeOf(in SampledKey key, EvictionOrder order)
    {
        var (idle, frequency) = store.Directory.Access.HeatOf(key.Mark);
        return 1 + order switch
        {
            EvictionOrder.LeastRecent => long.Log2(idle),
            EvictionOrder.LeastFrequent => frequency < RareFrequencies
                ? OftenGrades + (RareFrequencies - 1 - frequency) * IdleGrades + Math.Min(long.Log2(idle), IdleGrades - 1)
                : (byte.MaxValue - frequency) / 3,
            EvictionOrder.NearestExpiry => 64 - long.Log2(Math.Max(0, key.ExpiresAt - clock.Now) / 1_000_000),
            _ => 0,
        };
    }

    private long WorthOf(in SampledKey key, EvictionOrder order)
    {
        var (idle, frequency) = store.Directory.Access.HeatOf(key.Mark);
        return order switch
        {
            EvictionOrder.LeastRecent => frequency - (idle << 8),
            EvictionOrder.LeastFrequent => ((long)frequency << 24) - idle,
            EvictionOrder.NearestExpiry => key.ExpiresAt,
            _ => (long)(key.Hash.High * ((ulong)_samples * 0x9e3779b97f4a7c15 | 1)),
        };
    }
}
