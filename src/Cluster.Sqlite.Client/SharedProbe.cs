namespace Cluster.Sqlite.Client;

/// <summary>
/// Lets concurrent local reads ask their question with one request. Any thread.
/// Invariant: a caller gets the answer to a request that was sent after its call began.
/// </summary>
internal sealed class SharedProbe<T>(Func<Call, Task<T>> ask, int timeoutSeconds)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<T>? _next;
    private bool _isAsking;

    public Task<T> AskAsync(Call call)
    {
        // A thread that blocks must not depend on work that needs another thread of the pool.
        if (!call.IsAsync) return ask(call);
        lock (_gate)
        {
            if (_isAsking) return WaitAsync((_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task, call);
            _isAsking = true;
        }

        return AskFirstAsync(call);
    }

    private static async Task<T> WaitAsync(Task<T> answer, Call call)
    {
        try
        {
            return await answer.WaitAsync(call.ReplyTimeout, call.Cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw ClusterSqliteException.NotCommitted("the writer has not told its position in time");
        }
    }

    private async Task<T> AskFirstAsync(Call call)
    {
        try
        {
            return await ask(call).ConfigureAwait(false);
        }
        finally
        {
            _ = AskWhileNeededAsync();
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

    private TaskCompletionSource<T>? TakeNext()
    {
        lock (_gate)
        {
            _isAsking = _next is not null;
            return Interlocked.Exchange(ref _next, null);
        }
    }
}
