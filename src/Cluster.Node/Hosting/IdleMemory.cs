using System.Runtime.InteropServices;

namespace Cluster.Node.Hosting;

/// <summary>Releases memory that only startup needed, which an idle node would keep for long. Not for embedded nodes.</summary>
internal static class StartupMemory
{
    /// <summary>From the ready line until the compiler has freed its scratch memory.</summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(10);

    /// <summary>A larger heap means a busy node: it needs the memory, and the collection would pause its clients too long.</summary>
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
