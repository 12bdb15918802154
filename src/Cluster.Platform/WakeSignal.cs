using System.Runtime.InteropServices;

namespace Cluster.Platform;

/// <summary>
/// An auto-reset event for one waiter, on Linux's futex. The runtime's events and monitors take a lock around their wake-up. A waiter that
/// gets the waker's core at once then waits for that lock, and each sync costs two more thread switches.
/// </summary>
internal sealed unsafe partial class WakeSignal
{
    private const int Idle = 0, Signaled = 1, Waiting = 2;
    private const int WaitPrivate = 128, WakePrivate = 129;

    private static readonly long FutexCall = FutexCallOf(RuntimeInformation.ProcessArchitecture);

    /// <summary>The kernel knows the word by its address.</summary>
    private readonly int[] _state = GC.AllocateArray<int>(1, pinned: true);

    /// <summary>The portable form waits on this instead. The slim kinds spin and yield first, which is slow on a busy machine.</summary>
    private readonly AutoResetEvent? _portable = CurrentPlatform.IsPortable ? new AutoResetEvent(false) : null;

    /// <summary>The C library has no function for it.</summary>
    public static long FutexCallOf(Architecture processor) =>
        processor switch { Architecture.X64 => 202, Architecture.Ppc64le => 221, Architecture.S390x => 238, _ => 98 };

    public void Set()
    {
        if (Interlocked.Exchange(ref _state[0], Signaled) != Waiting)
            return;
        if (_portable is not null)
            _portable.Set();
        else
            _ = Call(FutexCall, ref _state[0], WakePrivate, 1, null);
    }

    /// <summary>It may return early, so the caller checks its condition again. The time is monotonic.</summary>
    public void Wait(int millis)
    {
        if (Interlocked.CompareExchange(ref _state[0], Waiting, Idle) == Idle)
        {
            var time = stackalloc long[] { millis / 1000, millis % 1000 * 1_000_000L };
            if (_portable is not null)
                _portable.WaitOne(millis);
            else
                _ = Call(FutexCall, ref _state[0], WaitPrivate, Waiting, millis == Timeout.Infinite ? null : time);
        }

        Interlocked.Exchange(ref _state[0], Idle);
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Call(long number, ref int word, long operation, long value, long* timeout);
}
