namespace Cluster.Actors.Dispatch;

/// <summary>
/// Decides from repeated looks at a loop's thread whether a piece of work holds it: by computing, or by blocking. Elapsed time does not
/// tell. A thread that merely waits for a core would be replaced by one that waits too.
/// </summary>
internal sealed class StallWatch
{
    /// <summary>In the kernel's ticks of 10 ms. Only a slow script or a large value takes this long.</summary>
    private const long ProcessorTicksMax = 3;

    /// <summary>One look may meet a short wait for a lock or for the garbage collector.</summary>
    private const int BlockedLooksMax = 3;

    private long _piece;
    private long _firstTicks;
    private int _blockedLooks;

    public bool IsStuck(long piece, (bool IsBlocked, long ProcessorTicks) thread)
    {
        if (piece != _piece) (_piece, _firstTicks, _blockedLooks) = (piece, thread.ProcessorTicks, 0);
        _blockedLooks = thread.IsBlocked ? _blockedLooks + 1 : 0;
        return _blockedLooks >= BlockedLooksMax || thread.ProcessorTicks - _firstTicks >= ProcessorTicksMax;
    }
}
