using System.Globalization;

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

    /// <summary>Where the kernel describes the calling thread, for other threads too.</summary>
    public static string FileOfThisThread() => $"/proc/{new FileInfo("/proc/thread-self").LinkTarget}/stat";

    /// <summary>A thread that cannot be seen, as when descriptors have run out, counts as blocked.</summary>
    public static (bool IsBlocked, long ProcessorTicks) Look(string file)
    {
        const int state = 0, userTicks = 11, systemTicks = 12;
        try
        {
            if (File.ReadAllText(file).Split(") ") is not [_, var rest]) return (true, 0);
            string[] fields = rest.Split(' ');
            long Number(int field) => long.Parse(fields[field], CultureInfo.InvariantCulture);
            return (fields[state] != "R", Number(userTicks) + Number(systemTicks));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (true, 0);
        }
    }

    public bool IsStuck(long piece, (bool IsBlocked, long ProcessorTicks) thread)
    {
        if (piece != _piece) (_piece, _firstTicks, _blockedLooks) = (piece, thread.ProcessorTicks, 0);
        _blockedLooks = thread.IsBlocked ? _blockedLooks + 1 : 0;
        return _blockedLooks >= BlockedLooksMax || thread.ProcessorTicks - _firstTicks >= ProcessorTicksMax;
    }
}
