namespace Cluster.Shards.Replica.Opening;

/// <summary>
/// Waits that double from 50 ms: up to 1 s for transient causes, and up to 30 s for rejections that need an operator. A new cause or
/// <see cref="Cancel"/> resets the wait.
/// </summary>
internal sealed class BackOff
{
    public static readonly TimeSpan First = TimeSpan.FromMilliseconds(50);

    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(1);

    public static readonly TimeSpan LongestRefused = TimeSpan.FromSeconds(30);

    private TimeSpan _next = First;
    private string _cause = "";

    /// <summary>The cause of the last wait; empty after <see cref="Cancel"/>.</summary>
    public string Cause => _cause;

    /// <summary>How long to wait now.</summary>
    public TimeSpan Next(string cause, bool refused)
    {
        if (cause != _cause) _next = First;
        _cause = cause;
        var wait = _next;
        var longest = refused ? LongestRefused : Longest;
        _next = _next * 2 < longest ? _next * 2 : longest;
        return wait < longest ? wait : longest;
    }

    public void Cancel()
    {
        _next = First;
        _cause = "";
    }
}
