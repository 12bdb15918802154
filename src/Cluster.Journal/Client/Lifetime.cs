namespace Akka.Persistence.Replicated.Client;

/// <summary>A token that is cancelled with its parents, or when this is disposed.</summary>
internal sealed class Lifetime(params CancellationToken[] parents) : IDisposable
{
    private readonly CancellationTokenSource _source = CancellationTokenSource.CreateLinkedTokenSource(parents);

    public CancellationToken Token => _source.Token;

    public void Dispose()
    {
        _source.Cancel();
        _source.Dispose();
    }
}
