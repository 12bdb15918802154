using System.Diagnostics;

namespace Cluster.Platform;

/// <summary>
/// A monotonic clock that keeps running while the machine is suspended. Except on Windows, the runtime's clock stops during a suspend, so a
/// lease measured with it would last too long. Wall time and timers are the system's.
/// </summary>
internal sealed class BootClock : TimeProvider
{
    private const long NanosPerSecond = 1_000_000_000;

    private BootClock()
    {
    }

    /// <summary>Null where the system has no such clock.</summary>
    public static BootClock? Instance { get; } = IsAvailable() ? new BootClock() : null;

    public override long TimestampFrequency => OperatingSystem.IsWindows() ? Stopwatch.Frequency : NanosPerSecond;

    public override long GetTimestamp()
    {
        if (OperatingSystem.IsWindows())
            return Stopwatch.GetTimestamp();
        Unix.ClockGetTime(Unix.BootClock, out var time);
        return time.Seconds * NanosPerSecond + time.Nanoseconds;
    }

    private static bool IsAvailable()
    {
        try
        {
            return OperatingSystem.IsWindows() || Unix.ClockGetTime(Unix.BootClock, out _) == 0;
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException)
        {
            return false;
        }
    }
}
