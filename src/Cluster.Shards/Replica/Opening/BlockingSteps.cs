namespace Cluster.Shards.Replica.Opening;

/// <summary>Blocking steps that are chained by callbacks, so that none waits for another thread. The first error ends the chain.</summary>
internal sealed class BlockingSteps(Action<Action> runBlocking)
{
    private readonly TaskCompletionSource _completion = new();

    public Task Completion => _completion.Task;

    public void Complete() => _completion.SetResult();

    public void Run(Action step) => runBlocking(() =>
    {
        try
        {
            step();
        }
        catch (OperationCanceledException e)
        {
            _completion.SetCanceled(e.CancellationToken);
        }
        catch (Exception e)
        {
            _completion.SetException(e);
        }
    });

    /// <summary>A callback for a storage operation. It leaves the writer's thread before it continues.</summary>
    public Action<Exception?> Then(Action step) => error => Run(error is null ? step : () => _completion.SetException(error));
}
