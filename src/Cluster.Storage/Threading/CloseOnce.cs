namespace Cluster.Storage.Threading;

/// <summary>
/// Coordinates a shutdown that runs once, however many callers request it. Each callback runs once with the outcome: on the thread that
/// completes the shutdown, or inline if it is already complete. Any thread.
/// </summary>
internal sealed class CloseOnce
{
    private readonly Lock _gate = new();
    private Action<Exception?>? _waiting;
    private Exception? _error;
    private bool _begun;
    private bool _ended;

    /// <summary>Returns true to the first caller, which must perform the shutdown and then call <see cref="End"/>.</summary>
    public bool Begins(Action<Exception?> done)
    {
        lock (_gate)
        {
            if (!_ended)
            {
                _waiting += done;
                var first = !_begun;
                _begun = true;
                return first;
            }
        }

        done(_error);
        return false;
    }

    public void End(Exception? error)
    {
        Action<Exception?>? waiting;
        lock (_gate)
        {
            _error = error;
            _ended = true;
            waiting = _waiting;
            _waiting = null;
        }

        waiting?.Invoke(error);
    }
}
