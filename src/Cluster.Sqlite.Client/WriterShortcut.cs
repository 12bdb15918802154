using System.Text.Json;

namespace Cluster.Sqlite.Client;

/// <summary>
/// While the process is busy, sends requests straight to the writer if that is among its nodes. Any thread.
/// Invariant: only a request that cannot commit comes here. So it may be sent again, and the outcome of a commit is still known to the
/// node that passed it on if the writer dies.
/// </summary>
internal sealed class WriterShortcut(NodeClient client, Uri[] nodes)
{
    /// <summary>So many requests in an interval are worth the questions of the watch.</summary>
    private const int BusyRequests = 10;
    private const int IntervalMillis = 500, PatienceMillis = 1000, SearchMillis = 5000;

    private volatile Route? _route;
    private bool _isWatching;
    private int _requests;
    private int _running;
    private long _countedAt;

    public Route? Current => _route;

    /// <summary>Null if the request has to take the usual way.</summary>
    /// <param name="begins">It may begin a transaction. A second copy would wait for the lock of the first, so it needs a new id.</param>
    public async Task<PipelineReply?> TrySendAsync(Request<PipelineReply> request, bool begins, Call call, CancellationToken abort)
    {
        if (nodes.Length > 1) Count();
        var route = call.Lane is { } lane ? lane.Shortcut : _route;
        if (route is null || route != _route) return null;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(abort, route.Deposed.Token);
        Interlocked.Increment(ref _running);
        try
        {
            return await client.SendAsync(request, call, either.Token, route.Node).ConfigureAwait(false);
        }
        catch (Exception error) when (!abort.IsCancellationRequested
            && error is OperationCanceledException or ClusterSqliteException { IsTransient: true, IsStreamExpired: false })
        {
            Interlocked.CompareExchange(ref _route, null, route);
            var failure = error as ClusterSqliteException ?? ClusterSqliteException.Unanswered("the writer has changed", mayCommit: false);
            if (call.HasTime && !(begins && failure.IsUnanswered)) return null;
            throw failure;
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    private void Count()
    {
        if (Interlocked.Increment(ref _requests) < BusyRequests || Interlocked.Exchange(ref _isWatching, true)) return;
        using (ExecutionContext.IsFlowSuppressed() ? null : (IDisposable)ExecutionContext.SuppressFlow()) _ = Task.Run(WatchAsync);
    }

    /// <summary>Since the last call.</summary>
    private bool WasBusy()
    {
        long now = Environment.TickCount64, millis = now - _countedAt;
        _countedAt = now;
        return (long)Interlocked.Exchange(ref _requests, 0) * IntervalMillis >= BusyRequests * millis;
    }

    /// <summary>The usual node knows of a new lease long before a writer that hangs or is cut off counts as silent.</summary>
    private async Task WatchAsync()
    {
        var (found, searchedAt) = (default(Route), long.MinValue);
        for (; WasBusy() || Volatile.Read(ref _running) > 0; await Task.Delay(IntervalMillis).ConfigureAwait(false))
        {
            if (await AskAsync(only: null).ConfigureAwait(false) is not var (isWriter, generation)) continue;
            if (found is not null && found.Generation < generation)
            {
                _route = null;

                // A former writer that knows the new lease passes its requests on.
                if (!((await AskAsync(found.Node).ConfigureAwait(false))?.Generation >= generation))
                    await found.Deposed.CancelAsync().ConfigureAwait(false);
                (found, searchedAt) = (null, long.MinValue);
            }

            if (isWriter || _route is not null || Environment.TickCount64 < searchedAt + SearchMillis) continue;
            searchedAt = Environment.TickCount64;
            if (await FindAsync(generation).ConfigureAwait(false) is not { } node) continue;
            if (found?.Node != node) found = new(node, generation);
            _route = found;
        }

        _route = null;
        Volatile.Write(ref _isWatching, false);
    }

    private async Task<Uri?> FindAsync(long generation)
    {
        var answers = await Task.WhenAll(nodes.Select(AskAsync)).ConfigureAwait(false);
        return nodes.ElementAtOrDefault(Array.IndexOf(answers, (true, generation)));
    }

    /// <summary>Null without an answer. The application's requests then meet the cause, and report it.</summary>
    private async Task<(bool IsWriter, long Generation)?> AskAsync(Uri? only)
    {
        using var limit = new CancellationTokenSource(PatienceMillis);
        var request = new Request<(bool, long)>(HttpMethod.Get, "", Read);
        var asking = client.SendAsync(request, Call.InBackground(), limit.Token, only);
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return asking.IsCompletedSuccessfully ? asking.Result : null;

        static (bool, long) Read(RowBuffer body)
        {
            var status = JsonElement.Parse(body.Read(0, body.Length));
            return (status.Text("role") == "writer", status.GetProperty("generation").GetInt64());
        }
    }

    internal sealed class Route(Uri node, long generation)
    {
        public Uri Node => node;

        public long Generation => generation;

        public CancellationTokenSource Deposed { get; } = new();
    }
}
