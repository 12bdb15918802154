using Microsoft.Extensions.Logging;

namespace Cluster.Hosting;

/// <summary>
/// Kestrel and Akka's handshake need the thread pool, which adds only about two threads a second when all are blocked. So the minimum
/// is raised while a probe waits there. It stays so until the node stops, because those threads may still be blocked.
/// </summary>
internal static class PoolRelief
{
    private const int ThreadsPerStep = 64, ThreadsMax = 4096;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    public static void Start(Task end, ILogger log) =>
        new Thread(() => Watch(end, log)) { IsBackground = true, Name = "pool-relief" }.Start();

    private static void Watch(Task end, ILogger log)
    {
        ThreadPool.GetMinThreads(out int usual, out int ports);
        int raised = usual;
        for (int before = raised; !end.Wait(Step); before = raised)
        {
            var probe = new TaskCompletionSource();
            ThreadPool.UnsafeQueueUserWorkItem(static one => one.SetResult(), probe, preferLocal: false);
            for (var used = Environment.CpuUsage.TotalTime; !probe.Task.Wait(Step); used = Environment.CpuUsage.TotalTime)
            {
                // More threads do not help a pool that computes.
                if (Environment.CpuUsage.TotalTime - used > Step * Environment.ProcessorCount / 2) continue;
                ThreadPool.GetMaxThreads(out int most, out _);
                raised = Math.Max(raised, Math.Min(ThreadPool.ThreadCount + ThreadsPerStep, Math.Min(most, ThreadsMax)));
                ThreadPool.SetMinThreads(raised, ports);
            }

            if (raised > before) log.LogWarning("the application has blocked the thread pool, whose minimum is {Threads} now", raised);
        }

        if (raised > usual) ThreadPool.SetMinThreads(usual, ports);
    }
}
