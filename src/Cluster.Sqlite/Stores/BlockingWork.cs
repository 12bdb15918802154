namespace Cluster.Sqlite;

/// <summary>Runs long blocking work on its own thread, so that it cannot starve the application's thread pool.</summary>
internal static class BlockingWork
{
    private const TaskCreationOptions Options = TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;

    public static Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellation) =>
        Task.Factory.StartNew(work, cancellation, Options, TaskScheduler.Default);

    public static Task RunAsync(Action work, CancellationToken cancellation) =>
        Task.Factory.StartNew(work, cancellation, Options, TaskScheduler.Default);
}
