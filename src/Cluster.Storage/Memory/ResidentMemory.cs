using Cluster.Platform;
using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Names;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Log.Buffers;

namespace Cluster.Storage.Memory;

/// <summary>
/// Watches the real size of a node's own process. That includes what no counter knows: garbage, pooled buffers, and what the C library
/// keeps. Near the limit it gives all of that back. Any thread.
/// </summary>
internal sealed class ResidentMemory : IResidentMemory
{
    /// <summary>Shares of the limit.</summary>
    private const double ReleaseAbove = 0.78, GrowthPerRelease = 0.03, GrowthPerMeasurement = 0.01;

    /// <summary>The requests of clients are refused first. That leaves room for what replicas must take.</summary>
    private const double RefuseOptionalAbove = 0.85, RefuseAbove = 0.9;

    /// <summary>A process that stays too large without growing spends a tenth of its time on releases at most.</summary>
    private const int RestPerRelease = 9;

    private readonly Lock _releasing = new();
    private readonly MemoryPlan _plan;
    private long _unmeasuredBytes;
    private double _lowestLoad;
    private long _restsUntil;
    private volatile bool _isExhausted;
    private volatile bool _isTight;

    public ResidentMemory(MemoryPlan plan)
    {
        _plan = plan;
        if (plan.Share != 1)
            CurrentPlatform.KeepHeapSmall();
    }

    public long Bytes => CurrentPlatform.ResidentBytes;

    /// <summary>The process is near its limit even after a release.</summary>
    public bool IsExhausted => _isExhausted;

    /// <summary>At the last measurement, the largest value would have been refused.</summary>
    public bool IsTight => _isTight;

    /// <summary>Call it now and then, for growth that nobody has announced.</summary>
    public void Review() => Measure(0, RefuseAbove);

    /// <summary>Returns whether that many more bytes fit. It may collect garbage, as any allocation may.</summary>
    public bool TryMakeRoom(long bytes, bool isOptional) =>
        (Interlocked.Add(ref _unmeasuredBytes, bytes) < Math.Min(_plan.Bytes, _plan.HeapBytes) * GrowthPerMeasurement && !_isExhausted)
        || Measure(bytes, isOptional ? RefuseOptionalAbove : RefuseAbove);

    private bool Measure(long bytes, double loadMax)
    {
        lock (_releasing)
        {
            Volatile.Write(ref _unmeasuredBytes, 0);
            var (now, then) = Loads(bytes);
            var began = Environment.TickCount64;
            if ((then > ReleaseAbove && now > _lowestLoad + GrowthPerRelease) || (then > loadMax && began >= _restsUntil))
            {
                CollectionCache.OfProcess.LimitTo(_plan.CacheBytesMin);
                NameTable.EmptyAll();
                Trim();
                _restsUntil = Environment.TickCount64 + (Environment.TickCount64 - began) * RestPerRelease;
                (now, then) = Loads(bytes);
                _lowestLoad = now;
            }

            (_lowestLoad, _isExhausted) = (Math.Min(_lowestLoad, now), now > RefuseAbove);
            _isTight = then + (double)KeyOperationFormat.ValueBytesMax / Math.Min(_plan.Bytes, _plan.HeapBytes) > RefuseOptionalAbove;
            return then <= loadMax;
        }
    }

    /// <summary>The share of the nearer limit that is used, without and with that many more bytes.</summary>
    private (double Now, double Then) Loads(long bytes)
    {
        double resident = Bytes, heap = GC.GetTotalMemory(forceFullCollection: false);
        return (With(0), With(bytes));

        double With(long more) => Math.Max((resident + more) / _plan.Bytes, (heap + more) / _plan.HeapBytes);
    }

    /// <summary>Returns garbage, pooled buffers and the C library's free memory to the system.</summary>
    public static void Trim()
    {
        LargeArrays.Trim(TimeSpan.Zero);
        LargeBlocks.Trim(TimeSpan.Zero);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);
        CurrentPlatform.TrimHeap();
    }
}
