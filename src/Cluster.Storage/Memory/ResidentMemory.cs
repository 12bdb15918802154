using System.Buffers.Text;
using System.Runtime.InteropServices;
using Cluster.Actors.Wire;
using Cluster.Storage.Log;
using Microsoft.Win32.SafeHandles;

namespace Cluster;

/// <summary>
/// Watches the real size of a node's own process. That includes what no counter knows: garbage, pooled buffers, and what the C library
/// keeps. Near the limit it gives all of that back. Any thread.
/// </summary>
internal sealed unsafe class ResidentMemory
{
    /// <summary>Shares of the limit.</summary>
    private const double ReleaseAbove = 0.78, GrowthPerRelease = 0.03, GrowthPerMeasurement = 0.01;

    /// <summary>The requests of clients are refused first. That leaves room for what replicas must take.</summary>
    private const double RefuseOptionalAbove = 0.85, RefuseAbove = 0.9;

    /// <summary>A process that stays too large without growing spends a tenth of its time on releases at most.</summary>
    private const int RestPerRelease = 9;

    private const int TrimThreshold = -1, MapThreshold = -3;

    private readonly SafeFileHandle _sizes = File.OpenHandle("/proc/self/statm");
    private readonly Lock _releasing = new();
    private readonly MemoryPlan _plan;
    private long _unmeasuredBytes;
    private double _lowestLoad;
    private long _restsUntil;
    private volatile bool _isExhausted;

    public ResidentMemory(MemoryPlan plan)
    {
        _plan = plan;
        if (plan.Share == 1 || !TryFindInGlibc("mallopt", out var setOption))
            return;
        // Otherwise each of its arenas keeps twice the largest block that was freed, where no trim reaches it.
        ((delegate* unmanaged<int, int, int>)setOption)(MapThreshold, 2 << 20);
        ((delegate* unmanaged<int, int, int>)setOption)(TrimThreshold, 512 << 10);
    }

    /// <summary>The resident memory without files, which the kernel can take back.</summary>
    public long Bytes
    {
        get
        {
            Span<byte> line = stackalloc byte[128];
            line = line[..RandomAccess.Read(_sizes, line, 0)];
            line = line[(line.IndexOf((byte)' ') + 1)..];
            return Utf8Parser.TryParse(line, out long resident, out var end)
                && Utf8Parser.TryParse(line[(end + 1)..], out long files, out _)
                ? (resident - files) * Environment.SystemPageSize
                : Environment.WorkingSet;
        }
    }

    /// <summary>The process is near its limit even after a release.</summary>
    public bool IsExhausted => _isExhausted;

    /// <summary>The C library returns its free memory to the system.</summary>
    public static void Trim()
    {
        if (TryFindInGlibc("malloc_trim", out var trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }

    /// <summary>Call it now and then, for growth that nobody has announced.</summary>
    public void Review() => Measure(0, RefuseAbove);

    /// <summary>Returns whether that many more bytes fit. It may collect garbage, as any allocation may.</summary>
    internal bool TryMakeRoom(long bytes, bool isOptional) =>
        (Interlocked.Add(ref _unmeasuredBytes, bytes) < Math.Min(_plan.Bytes, _plan.HeapBytes) * GrowthPerMeasurement && !_isExhausted)
        || Measure(bytes, isOptional ? RefuseOptionalAbove : RefuseAbove);

    private static bool TryFindInGlibc(string name, out nint function) =>
        NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out function);

    private bool Measure(long bytes, double loadMax)
    {
        lock (_releasing)
        {
            Volatile.Write(ref _unmeasuredBytes, 0);
            var (now, then) = Loads(bytes);
            var began = Environment.TickCount64;
            if ((then > ReleaseAbove && now > _lowestLoad + GrowthPerRelease) || (then > loadMax && began >= _restsUntil))
            {
                Release();
                _restsUntil = Environment.TickCount64 + (Environment.TickCount64 - began) * RestPerRelease;
                (now, then) = Loads(bytes);
                _lowestLoad = now;
            }

            (_lowestLoad, _isExhausted) = (Math.Min(_lowestLoad, now), now > RefuseAbove);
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

    private static void Release()
    {
        LargeArrays.Trim(TimeSpan.Zero);
        LargeBlocks.Trim(TimeSpan.Zero);
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);
        Trim();
    }
}
