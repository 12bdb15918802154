namespace Cluster.Buckets.Documents;

/// <summary>
/// Deletes the expired documents of a file in ordinary transactions. A replica gets those from its primary.
/// A clock that is ahead at the opening looks like time that has passed. So for deletions, the time since the file's last change is a leap
/// of the <see cref="ExpiryClock"/>. Documents that are hidden meanwhile return when the clock is set right.
/// </summary>
/// <param name="hiding">The time by which reads hide documents.</param>
internal sealed class ExpiryTimer(Bucket bucket, BucketOptions options, Func<DateTimeOffset> hiding) : IDisposable
{
    private const int DocumentsPerCommit = 1000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly Lock _running = new();
    private volatile ITimer? _timer;

    public Exception? Failure { get; private set; }

    /// <summary>Starts with the first catalog that needs it. In a cluster, the node that holds the lease deletes instead.</summary>
    /// <param name="stored">The pages from which the catalog was read; null for that of a commit.</param>
    public Catalog Notice(Catalog catalog, IPageReader? stored = null)
    {
        if (_timer is not null || options.ReadOnly || options.CommitLog is not null || !catalog.HasExpiry) return catalog;
        var clock = new ExpiryClock(options.Time, stored is null ? null : ChangeLog.LastTimeOf(stored, catalog));
        lock (_running)
            if (!_stop.IsCancellationRequested) _timer ??= options.Time.CreateTimer(_ => Run(clock), null, Interval, Interval);
        return catalog;
    }

    /// <summary>Returns when no deletion is running.</summary>
    public void Dispose()
    {
        _stop.Cancel();
        lock (_running) _timer?.Dispose();
    }

    private void Run(ExpiryClock clock)
    {
        if (!_running.TryEnter()) return;
        try
        {
            var now = ((DateTimeOffset[])[clock.Read(), hiding()]).Min();
            while (!_stop.IsCancellationRequested && !bucket.IsReplica && bucket.CountExpired(limit: 1, now) > 0)
                bucket.Write(transaction => transaction.Writer.DeleteExpired(DocumentsPerCommit, now), _stop.Token);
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
