namespace Cluster.Node.PageLogs;

/// <summary>SQLite, LTX and buckets block, so they run on dedicated threads. Blocked pool threads would delay the shards.</summary>
internal static class Blocking
{
    public static Task Start(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static void Await(this Task task) => task.GetAwaiter().GetResult();

    public static T Await<T>(this Task<T> task) => task.GetAwaiter().GetResult();
}
