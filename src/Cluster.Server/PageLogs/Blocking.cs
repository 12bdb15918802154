namespace Cluster.Server.PageLogs;

/// <summary>Waits of the synchronous code of SQLite and buckets. Only for threads that may block.</summary>
internal static class Blocking
{
    public static void Await(this Task task) => task.GetAwaiter().GetResult();

    public static T Await<T>(this Task<T> task) => task.GetAwaiter().GetResult();
}
