namespace Cluster.Node.Hosting;

/// <summary>Decides when <see cref="LoopAffinity"/> holds the event loop. Each attempt that fails doubles a pause.</summary>
internal sealed class AffinityPolicy
{
    public const int SyncsPerSecondMin = 300;

    /// <summary>The longest pause, and how long the loop is held without writes.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan PauseMin = TimeSpan.FromMilliseconds(250);

    private TimeSpan _pause = PauseMin;

    /// <summary>Of the hold, or else of the pause.</summary>
    private TimeSpan _left;

    public bool Holds { get; private set; }

    /// <param name="ran">The processor time of the loop and its overflow thread within <paramref name="elapsed"/>.</param>
    /// <param name="waited">How long the loop was ready but had no core. The writers alone make that a quarter of its own time.</param>
    public void Observe(TimeSpan elapsed, long syncs, TimeSpan ran, TimeSpan waited)
    {
        bool isWriting = syncs >= SyncsPerSecondMin * elapsed.TotalSeconds && ran >= 0.4 * elapsed;
        bool isCrowded = waited > 0.7 * ran && waited > 0.2 * elapsed;
        _left -= elapsed;
        if (Holds && isCrowded)
        {
            (Holds, _left, _pause) = (false, _pause, 2 * _pause < Patience ? 2 * _pause : Patience);
        }
        else if (isWriting && !isCrowded && (Holds || _left <= TimeSpan.Zero))
        {
            if (Holds) _pause = _pause > 2 * PauseMin ? _pause / 2 : PauseMin;
            (Holds, _left) = (true, Patience);
        }
        else if (_left <= TimeSpan.Zero)
        {
            Holds = false;
        }
    }
}
