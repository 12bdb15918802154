using Microsoft.Extensions.Logging;

namespace Cluster.Hosting;

/// <summary>
/// Kestrel and Akka's handshake need the thread pool, which adds only about two threads a second when all are blocked. So the minimum
/// is raised while a probe waits there, and set back when the probe has run.
/// </summary>
internal static class PoolRelief
{
    private const int ThreadsPerStep = 64, ThreadsMax = 4096;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    /// <summary>The nodes of a process must not take each other's minimum for the application's.</summary>
    private static readonly Lock OneNode = new();

    public static void Start(Task end, ILogger log) => new Thread(() =>
    {
        while (!end.Wait(Step))
        {
            var probe = new TaskCompletionSource();
            ThreadPool.UnsafeQueueUserWorkItem(static one => one.SetResult(), probe, preferLocal: false);
            lock (OneNode) Await(probe.Task, log);
        }
    }) { IsBackground = true, Name = "pool-relief" }.Start();

    private static void Await(Task probe, ILogger log)
    {
        ThreadPool.GetMinThreads(out int usual, out int ports);
        ThreadPool.GetMaxThreads(out int most, out _);
        int raised = usual;
        for (var used = Environment.CpuUsage.TotalTime; !probe.Wait(Step); used = Environment.CpuUsage.TotalTime)
        {
            // More threads do not help a pool that computes.
            if (Environment.CpuUsage.TotalTime - used > Step * Environment.ProcessorCount / 2) continue;
            raised = Math.Max(raised, Math.Min(ThreadPool.ThreadCount + ThreadsPerStep, Math.Min(most, ThreadsMax)));
            ThreadPool.SetMinThreads(raised, ports);
        }

        if (raised == usual) return;
        ThreadPool.SetMinThreads(usual, ports);
        log.LogWarning("the application has blocked the thread pool, which has {Threads} threads now", ThreadPool.ThreadCount);
    }
}
