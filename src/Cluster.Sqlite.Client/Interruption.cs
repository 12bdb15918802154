namespace Cluster.Sqlite.Client;

/// <summary>
/// Cancels a request that may leave a stream on the writer. Only its reply has the baton that ends the stream and frees the write lock.
/// So the request goes on, and a second one asks the writer to interrupt it.
/// </summary>
internal sealed class Interruption : IDisposable
{
    /// <summary>After this the request is given up, and <see cref="StreamRelease"/> ends what it leaves.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _abort = new();
    private readonly CancellationTokenRegistration _registration;
    private volatile bool _hasEnded;

    public Interruption(RemoteDatabase database, CancellationToken cancellation) =>
        _registration = cancellation.UnsafeRegister(state => _ = RequestAsync(database), null);

    public Guid Id { get; } = Guid.NewGuid();

    public CancellationToken Abort => _abort.Token;

    public void Dispose()
    {
        _hasEnded = true;
        _registration.Dispose();
    }

    private async Task RequestAsync(RemoteDatabase database)
    {
        _abort.CancelAfter(Patience);
        var call = Call.InBackground();
        if (!OwnThreads.IsCrowded)
        {
            await OwnThreads.Enter();
            call = call.Blocking(lane: null);
        }

        // It is repeated because it may overtake the request that it names.
        var pipeline = Hrana.Write(null, [], closes: true, call, new() { Interrupts = Id });
        while (!_hasEnded && !_abort.IsCancellationRequested)
        {
            await ((Task)database.SendAsync(pipeline, false, call, Abort)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await call.PauseAsync().ConfigureAwait(false);
        }
    }
}
