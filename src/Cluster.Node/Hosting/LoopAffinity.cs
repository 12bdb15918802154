using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Cluster.Actors.Dispatch;
using Cluster.Storage.Files;
using Cluster.Storage.Log;

namespace Cluster.Node.Hosting;

/// <summary>
/// On a machine with two cores, holds a busy event loop on the core that completes the disk's requests. Linux wakes the writers there, so
/// a sync needs no wake-up across cores, and the other core is left to clients and merges (docs/decisions/0002-threads-of-a-write.md).
/// The loop's <see cref="OverflowThread"/> is held on that other core, so that no writer interrupts it. While that thread
/// is the busier one, merges and hints share the loop's core.
/// Whatever the kernel refuses or hides here costs only speed. Not for embedded nodes.
/// </summary>
internal sealed partial class LoopAffinity : IDisposable
{
    private const ulong BothCores = 0b11;

    /// <summary>Linux cuts the names of threads.</summary>
    private const int NameLengthMax = 15;

    private static readonly TimeSpan BusyInterval = TimeSpan.FromMilliseconds(250), IdleInterval = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _stopped = new();
    private readonly AffinityPolicy _policy = new();
    private Sample _last;

    /// <summary>0 while no thread is held.</summary>
    private int _heldThread, _heldOverflow, _heldMerges, _heldHints;

    private ulong _coreOfLoop;

    private LoopAffinity() => new Thread(Run) { IsBackground = true, Name = "loop-affinity" }.Start();

    /// <summary>Totals. <paramref name="Thread"/> is 0 if there is no sample.</summary>
    private readonly record struct Sample(
        int Thread, int Overflow, int Merges, int Hints, TimeSpan Ran, TimeSpan Waited, TimeSpan OverflowRan,
        (uint First, uint Second) Completions);

    /// <summary>Returns null on other machines.</summary>
    public static LoopAffinity? Start() => CoresOfProcess() == BothCores ? new LoopAffinity() : null;

    public void Dispose() => _stopped.TrySetResult();

    /// <summary>The mask of the core with nine tenths of the completions, or 0. A disk with a queue for each core has none.</summary>
    internal static ulong CoreOfDisk(uint first, uint second) => first / 9 > second ? 1UL : second / 9 > first ? 2UL : 0;

    private static ulong CoresOfProcess() => sched_getaffinity(Environment.ProcessId, sizeof(ulong), out ulong cores) == 0 ? cores : 0;

    private static string[] Words(string? line) => line?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static bool IsNamed(string task, string name)
    {
        try
        {
            return Directory.Exists(task) && File.ReadAllText(task + "/comm") == name[..Math.Min(name.Length, NameLengthMax)] + "\n";
        }
        catch (IOException)
        {
            return false; // The thread has just ended.
        }
    }

    /// <summary>The known thread if it still has that name, or else the newest that has it, or 0.</summary>
    private static int Find(string name, int known) => IsNamed(TaskOf(known), name)
        ? known
        : (int)Number(Path.GetFileName(Directory.GetDirectories("/proc/self/task").LastOrDefault(task => IsNamed(task, name))) ?? "0");

    /// <summary>The number of a thread that has ended may be another process's by now.</summary>
    private static void Release(ref int thread)
    {
        if (thread != 0 && Directory.Exists(TaskOf(thread))) _ = sched_setaffinity(thread, sizeof(ulong), CoresOfProcess());
        thread = 0;
    }

    private static void Hold(ref int held, int thread, ulong core)
    {
        if (thread == held) return;
        Release(ref held);
        if (thread != 0 && sched_setaffinity(thread, sizeof(ulong), core) == 0) held = thread;
    }

    private static string TaskOf(int thread) => FormattableString.Invariant($"/proc/self/task/{thread}");

    private static (TimeSpan Ran, TimeSpan Waited) TimesOf(int thread) =>
        thread != 0 && Words(File.ReadAllText(TaskOf(thread) + "/schedstat")) is [var ran, var waited, ..]
            ? (new(Number(ran) / TimeSpan.NanosecondsPerTick), new(Number(waited) / TimeSpan.NanosecondsPerTick))
            : default;

    private void Run()
    {
        var (at, total, busyAt) = (Stopwatch.GetTimestamp(), DiskCounters.Syncs, (long?)null);
        while (!_stopped.Task.Wait(busyAt is null ? IdleInterval : BusyInterval))
        {
            var (elapsed, syncs) = (Stopwatch.GetElapsedTime(at), DiskCounters.Syncs - total);
            (at, total) = (Stopwatch.GetTimestamp(), total + syncs);
            if (syncs >= AffinityPolicy.SyncsPerSecondMin * elapsed.TotalSeconds) busyAt = at;
            else if (Stopwatch.GetElapsedTime(busyAt ?? at) > AffinityPolicy.Patience) busyAt = null;
            var now = busyAt is not null && CoresOfProcess() == BothCores ? Measure() : default;
            bool isComparable = now.Thread != 0 && now.Thread == _last.Thread;
            var overflowRan = now.Overflow == _last.Overflow ? now.OverflowRan - _last.OverflowRan : TimeSpan.Zero;
            if (isComparable) _policy.Observe(elapsed, syncs, now.Ran - _last.Ran + overflowRan, now.Waited - _last.Waited);
            if (!isComparable || !_policy.Holds) Release();
            else Hold(now, isOverflowing: overflowRan > elapsed / 2 && overflowRan > 2 * (now.Ran - _last.Ran));
            _last = now;
        }

        Release();
    }

    private void Hold(in Sample now, bool isOverflowing)
    {
        if (_heldThread == 0)
        {
            _coreOfLoop = CoreOfDisk(now.Completions.First - _last.Completions.First, now.Completions.Second - _last.Completions.Second);
            if (_coreOfLoop == 0 || sched_setaffinity(now.Thread, sizeof(ulong), _coreOfLoop) != 0) return;
            _heldThread = now.Thread;
        }

        Hold(ref _heldOverflow, now.Overflow, BothCores & ~_coreOfLoop);
        Hold(ref _heldMerges, isOverflowing ? now.Merges : 0, _coreOfLoop);
        Hold(ref _heldHints, isOverflowing ? now.Hints : 0, _coreOfLoop);
    }

    private void Release()
    {
        Release(ref _heldThread);
        Release(ref _heldOverflow);
        Release(ref _heldMerges);
        Release(ref _heldHints);
    }

    private Sample Measure()
    {
        try
        {
            int loop = Find(EventLoop.ThreadName, _last.Thread);
            string? disk = File.ReadLines("/proc/softirqs").FirstOrDefault(line => line.Contains("BLOCK:", StringComparison.Ordinal));
            if (loop == 0 || Words(disk) is not [_, var first, var second, ..]) return default;
            int overflow = Find(OverflowThread.ThreadName, _last.Overflow);
            var (ran, waited) = TimesOf(loop);
            int merges = overflow == 0 ? 0 : Find(WriterPool.BackgroundThreadName, _last.Merges);
            int hints = overflow == 0 ? 0 : Find(WriterPool.HousekeepingThreadName, _last.Hints);
            var completions = ((uint)Number(first), (uint)Number(second));
            return new Sample(loop, overflow, merges, hints, ran, waited, TimesOf(overflow).Ran, completions);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            return default; // The thread has ended, or a sandbox has other files. The loop is released.
        }
    }

    [LibraryImport("libc")]
    private static partial int sched_getaffinity(int thread, nint bytes, out ulong cores);

    [LibraryImport("libc")]
    private static partial int sched_setaffinity(int thread, nint bytes, in ulong cores);
}
