namespace Cluster.Buckets.Documents;

/// <summary>Deletes the expired documents of a file in ordinary transactions. A replica gets those from its primary.</summary>
internal sealed class ExpiryTimer(Bucket bucket, BucketOptions options) : IDisposable
{
    private const int DocumentsPerCommit = 1000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _running = new();
    private volatile ITimer? _timer;

    public Exception? Failure { get; private set; }

    /// <summary>Starts with the first catalog that needs it. In a cluster, the node that holds the lease deletes instead.</summary>
    public Catalog Notice(Catalog catalog)
    {
        if (_timer is not null || options.ReadOnly || options.CommitLog is not null || !catalog.HasExpiry) return catalog;
        lock (_running)
            if (!_stop.IsCancellationRequested) _timer ??= options.Time.CreateTimer(_ => Run(), null, Interval, Interval);
        return catalog;
    }

    /// <summary>Returns when no deletion is running.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        lock (_running) _timer?.Dispose();
    }

    private void Run()
    {
        if (!_running.TryEnter()) return;
        try
        {
            while (!_stop.IsCancellationRequested && !bucket.IsReplica && bucket.HasExpired)
                bucket.Write(transaction => transaction.DeleteExpired(DocumentsPerCommit), _stop.Token);
            Failure = null;
        }
        catch (Exception e)
        {
            Failure = e; // On a timer it would end the process. The next tick tries again.
        }
        finally
        {
            _running.Exit();
        }
    }
}
