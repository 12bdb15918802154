using System.Runtime.InteropServices;

namespace Cluster.Storage.Keys;

/// <summary>
/// Asks Linux for huge pages under memory that is in use already, so the process does not grow. Random reads of it then spend about half as
/// long on finding their addresses. Kernels before 6.1 and those without free huge pages refuse, which costs only speed. Any thread.
/// </summary>
/// <param name="owner">The memory is valid while it lives.</param>
internal sealed partial class HugePages(object owner)
{
    public const int Bytes = 2 << 20;

    private const int Collapse = 25;

    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;

    /// <summary>The kernel may have to compact memory for it, so the requests run one by one on a thread of their own.</summary>
    public void Request(nint start, nint length)
    {
        if (!OperatingSystem.IsLinux())
            return;
        lock (_gate)
        {
            _last = _last.ContinueWith(
                before =>
                {
                    _ = madvise(start, length, Collapse);
                    GC.KeepAlive(owner);
                },
                CancellationToken.None, TaskContinuationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    [LibraryImport("libc")]
    private static partial int madvise(nint start, nint length, int advice);
}
