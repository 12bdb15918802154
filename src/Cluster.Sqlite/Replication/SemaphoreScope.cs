namespace Cluster.Sqlite.Replication;

/// <summary>Holds a semaphore, if there is one, for a using block.</summary>
internal readonly struct SemaphoreScope(SemaphoreSlim? semaphore) : IDisposable
{
    public static async ValueTask<SemaphoreScope> EnterAsync(SemaphoreSlim? semaphore, CancellationToken cancellation)
    {
        if (semaphore is not null) await semaphore.WaitAsync(cancellation).ConfigureAwait(false);
        return new SemaphoreScope(semaphore);
    }

    public void Dispose() => semaphore?.Release();
}
