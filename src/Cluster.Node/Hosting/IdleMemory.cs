using System.Runtime;
using System.Runtime.InteropServices;

namespace Cluster.Node.Hosting;

/// <summary>
/// Keeps an idle node small. It would hold the garbage of its start, that of its timers and the scratch memory of the JIT compiler for
/// hours. Not for embedded nodes, whose process is somebody else's.
/// </summary>
internal sealed class IdleMemory(IdleMemory.Usage last)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>A node that uses more than this in an interval is at work, and will need its memory again.</summary>
    private static readonly TimeSpan IdleProcessorTimeMax = Interval / 10;

    /// <summary>A larger heap means a busy node: it needs the memory, and a full collection would pause its clients too long.</summary>
    private const long HeapBytesMax = 32 << 20;

    /// <summary>The C library holds a lock while it returns memory. With gigabytes, a shard could wait for it too long.</summary>
    private const long ResidentBytesMax = 1 << 30;

    /// <summary>The runtime frees the compiler's scratch memory in steps, after its last use.</summary>
    private const int TrimsAfterWork = 3;

    /// <summary>The runtime would wait for about the size of the processor's largest cache.</summary>
    private const long GarbageBytesMax = 512 << 10;

    private bool _hasBegun;
    private long _smallestHeapBytes = long.MaxValue;
    private int _trimsLeft = TrimsAfterWork;

    [Flags]
    public enum Steps
    {
        None = 0,

        /// <summary>It pauses the process for about a millisecond.</summary>
        CollectYoung = 1,

        /// <summary>It pauses the process for some tens of milliseconds at most.</summary>
        CollectAll = 2,

        /// <summary>The C library returns its free memory to the system.</summary>
        Trim = 4,
    }

    /// <summary>Totals since the process began, and its present sizes.</summary>
    public readonly record struct Usage(TimeSpan ProcessorTime, long CompiledMethods, long HeapBytes, long ResidentBytes);

    /// <summary>For a node that has become ready.</summary>
    public static IDisposable Start()
    {
        var memory = new IdleMemory(Measure());
        return new Timer(_ => Take(memory.Decide(Measure())), null, Interval, Interval);
    }

    /// <summary>Releases what it can at once, whether the process is idle or not.</summary>
    public static void Release() => Take(Everything(Measure()));

    /// <summary>Once per <see cref="Interval"/>. A full collection follows the start, and half a minute of rest after work.</summary>
    public Steps Decide(in Usage now)
    {
        bool isFirst = !_hasBegun, isIdle = now.ProcessorTime - last.ProcessorTime <= IdleProcessorTimeMax;
        if (!isIdle || now.CompiledMethods != last.CompiledMethods) _trimsLeft = TrimsAfterWork;
        (last, _hasBegun) = (now, true);
        if (isFirst) return Everything(now);
        if (!isIdle) return Steps.None;
        if (_trimsLeft > 0) return --_trimsLeft > 0 ? Preparation(now) : Everything(now) | TrimOf(now);
        _smallestHeapBytes = Math.Min(_smallestHeapBytes, now.HeapBytes);
        if (now.HeapBytes - _smallestHeapBytes < GarbageBytesMax) return Steps.None;
        _smallestHeapBytes = long.MaxValue;
        return Steps.CollectYoung;
    }

    /// <summary>A heap that is large may be mostly new garbage.</summary>
    private static Steps Preparation(in Usage now) => TrimOf(now) | (now.HeapBytes > HeapBytesMax ? Steps.CollectYoung : Steps.None);

    private static Steps Everything(in Usage now) => now.HeapBytes > HeapBytesMax ? Steps.None : Steps.CollectAll | TrimOf(now);

    private static Steps TrimOf(in Usage now) => now.ResidentBytes > ResidentBytesMax ? Steps.None : Steps.Trim;

    private static Usage Measure() => new(
        Environment.CpuUsage.TotalTime, JitInfo.GetCompiledMethodCount(), GC.GetTotalMemory(forceFullCollection: false),
        Environment.WorkingSet);

    private static unsafe void Take(Steps steps)
    {
        if ((steps & Steps.CollectYoung) != 0) GC.Collect(0);
        if ((steps & Steps.CollectAll) != 0) GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);

        // Only glibc has it.
        if ((steps & Steps.Trim) != 0 && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out nint trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }
}
