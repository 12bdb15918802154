namespace Cluster.Sqlite.Client;

/// <summary>
/// Lets concurrent local reads ask for the writer's position with one request. Any thread.
/// Invariant: a caller gets the answer to a request that was sent after its call began.
/// </summary>
internal sealed class SharedProbe(Func<Call, Task<Position?>> ask, int timeoutSeconds)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<Position?>? _next;
    private bool _isAsking;

    public async Task<Position?> AskAsync(Call call)
    {
        // A thread that blocks must not depend on work that needs another thread of the pool.
        if (!call.IsAsync) return await ask(call).ConfigureAwait(false);
        Task<Position?> answer;
        bool begins;
        lock (_gate)
        {
            answer = (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            begins = !_isAsking;
            _isAsking = true;
        }

        if (begins) _ = AskWhileNeededAsync();
        try
        {
            return await answer.WaitAsync(call.ReplyTimeout, call.Cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw ClusterSqliteException.NotCommitted("the writer has not told its position in time");
        }
    }

    private async Task AskWhileNeededAsync()
    {
        while (TakeNext() is { } waiting)
        {
            var asking = ask(new(isAsync: true, timeoutSeconds));
            await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            waiting.SetFromTask(asking);
        }
    }

    private TaskCompletionSource<Position?>? TakeNext()
    {
        lock (_gate)
        {
            _isAsking = _next is not null;
            return Interlocked.Exchange(ref _next, null);
        }
    }
}
