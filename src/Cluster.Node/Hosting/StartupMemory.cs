using System.Runtime.InteropServices;

namespace Cluster.Node.Hosting;

/// <summary>Returns what only the start needed. An idle node would keep it for long. Only for a node with a process of its own.</summary>
internal static class StartupMemory
{
    /// <summary>From the ready line until the compiler has freed its scratch memory.</summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    /// <summary>A node with a larger heap is at work: it needs the memory, and the collection would stop its clients for too long.</summary>
    private const long HeapBytesMax = 32 << 20;

    public static unsafe void Release()
    {
        if (GC.GetTotalMemory(forceFullCollection: false) > HeapBytesMax) return;
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);

        // Only glibc has it.
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out nint trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }
}
