using Cluster.Platform.Threading;
using Cluster.Shards.PageLogs;
using Cluster.Shards.Threads;

namespace Cluster.Server.Buckets;

/// <summary>The right to change a bucket's copy and lease. Readers do not queue for it: they watch its holder's progress.</summary>
internal sealed class BucketTurn(TimeSpan timeout, CancellationToken stop)
{
    private readonly SemaphoreSlim _free = new(1);
    private readonly ChangeSignal _progress = new();

    public bool IsTaken => _free.CurrentCount == 0;

    /// <summary>Completes when a turn ends, or its holder reports progress.</summary>
    public Task Progress => _progress.Next;

    /// <summary>Blocks.</summary>
    public void Run(Action work)
    {
        if (!_free.Wait(timeout, stop)) throw Busy();
        RunAndRelease(work);
    }

    public async Task RunAsync(Action work)
    {
        if (!await _free.WaitAsync(timeout, stop).ConfigureAwait(false)) throw Busy();
        await StartAsync(work).ConfigureAwait(false);
    }

    /// <summary>Waits without a limit, also while the node stops.</summary>
    public async Task RunLastAsync(Action work)
    {
        await _free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        await StartAsync(work).ConfigureAwait(false);
    }

    /// <summary>Null if the turn is taken.</summary>
    public Task? TryStart(Action work) => _free.Wait(0, CancellationToken.None) ? StartAsync(work) : null;

    /// <summary>Returns what <paramref name="find"/> finds as soon as any holder has made it, or makes it in a free turn.</summary>
    /// <param name="patience">How long to wait for the making, which then goes on alone.</param>
    public async ValueTask<T> FindOrMakeAsync<T>(Func<T?> find, Func<T> make, TimeSpan patience)
        where T : class
    {
        for (long start = Environment.TickCount64; ;)
        {
            var progress = Progress;
            var found = find();
            if (found is null && TryStart(() => found = find() ?? make()) is { } making)
            {
                await making.WaitAsync(patience, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!making.IsCompleted) throw Busy();
                await making.ConfigureAwait(false);
            }

            if (found is not null) return found;
            var left = timeout - TimeSpan.FromMilliseconds(Environment.TickCount64 - start);
            if (left <= TimeSpan.Zero || stop.IsCancellationRequested) throw Busy();
            await progress.WaitAsync(left, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void ReportProgress() => _progress.Raise();

    private static PageLogException Busy() => new(PageLogProblem.Unavailable, "the bucket is busy with other writes or is catching up");

    private Task StartAsync(Action work) => WorkerPool.Shared.RunAsync(() => RunAndRelease(work));

    private void RunAndRelease(Action work)
    {
        try
        {
            work();
        }
        finally
        {
            _free.Release();
            ReportProgress();
        }
    }
}
