namespace Akka.Persistence.Replicated.Client;

/// <summary>Runs the operations of one persistence id in order. Repeated commands would otherwise overtake each other.</summary>
internal sealed class TurnsById
{
    private readonly Dictionary<string, Task> _last = [];

    public async Task<T> RunAsync<T>(string id, Func<Task<T>> operation, CancellationToken cancellation)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? earlier;
        lock (_last) (earlier, _last[id]) = (_last.GetValueOrDefault(id), turn.Task);
        try
        {
            if (earlier is not null) await earlier.ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            lock (_last)
                if (_last[id] == turn.Task) _last.Remove(id);
            turn.SetResult();
        }
    }
}
