namespace ClusterConnections;

/// <summary>
/// The nodes that an HTTP client was given, and the one that it uses. It stays with a node until that fails. It never learns others, which
/// would get its password. The clients of SQL, documents and feeds each compile this file. Thread-safe.
/// </summary>
internal sealed class NodeRing(Uri[] nodes)
{
    private const long AvoidMillis = 10_000;

    private readonly long[] _avoidUntil = new long[nodes.Length];
    private int _current;
    private Uri? _served;

    /// <summary>Another node than before has served a call. It gets the former and the present one.</summary>
    public event Action<Uri, Uri>? Moved;

    public int Count => nodes.Distinct().Count();

    public Uri Current => nodes[Volatile.Read(ref _current)];

    /// <summary>Each node gets one attempt, without a pause.</summary>
    /// <param name="only">The one node to try. Null for all, beginning with the current one.</param>
    public Failover TryEachOnce(Uri? only = null)
    {
        int first = Volatile.Read(ref _current);
        Uri[] round = only is null ? [.. nodes[first..], .. nodes[..first]] : [only];
        return new(this, round.ElementAtOrDefault, TimeSpan.MaxValue, static _ => TimeSpan.Zero);
    }

    /// <summary>Attempts go to the current node, until that much time has passed since the first failure.</summary>
    /// <param name="pauseAfter">Gets the number of the attempt that has failed, from 0.</param>
    public Failover RetryFor(TimeSpan time, Func<int, TimeSpan> pauseAfter) => new(this, _ => Current, time, pauseAfter);

    /// <summary>A late reply of a node that was left is no move.</summary>
    public void Served(Uri node)
    {
        if (Moved is null || node != Current || node == Volatile.Read(ref _served)) return;
        if (Interlocked.Exchange(ref _served, node) is { } former && former != node) Moved?.Invoke(former, node);
    }

    /// <summary>Many requests may report the same node, and move the ring only once.</summary>
    public void Failed(Uri node)
    {
        if (Array.IndexOf(nodes, node) is >= 0 and var index) _avoidUntil[index] = Environment.TickCount64 + AvoidMillis;
        int current = Volatile.Read(ref _current);
        if (nodes[current] == node) Interlocked.CompareExchange(ref _current, After(current), current);
    }

    /// <summary>The node has passed a write on. Another that has not failed lately may be the leader itself.</summary>
    public void Forwarded(Uri node)
    {
        int current = Volatile.Read(ref _current);
        if (nodes[current] != node) return;
        int next = After(current);
        while (next != current && _avoidUntil[next] > Environment.TickCount64) next = After(next);
        Interlocked.CompareExchange(ref _current, next, current);
    }

    private int After(int index) => (index + 1) % nodes.Length;
}
