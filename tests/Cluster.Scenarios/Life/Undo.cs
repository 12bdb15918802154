namespace Cluster.Scenarios.Life;

/// <summary>Runs its action at the first disposal.</summary>
internal sealed class Undo(Action action) : IDisposable
{
    private Action? _action = action;

    public void Dispose() => Interlocked.Exchange(ref _action, null)?.Invoke();
}
