using System.Diagnostics;

namespace ClusterConnections;

/// <summary>
/// The attempts of one call: where each goes, the pause before it, and when they end. The client alone decides what may be repeated.
/// </summary>
/// <param name="nodeOf">The node for the attempt with that number. Null if there is no further one.</param>
/// <param name="retryFor">Counts from the first failure.</param>
internal sealed class Failover(NodeRing ring, Func<int, Uri?> nodeOf, TimeSpan retryFor, Func<int, TimeSpan> pauseAfter)
{
    private long? _failedAt;
    private HashSet<Uri>? _untrusted;

    /// <summary>The number of the present attempt, from 0.</summary>
    public int Attempt { get; private set; }

    public Uri Node { get; private set; } = nodeOf(0)!;

    /// <summary>Later attempts and calls go to another node.</summary>
    public void LeaveNode() => ring.Failed(Node);

    /// <summary>The node's certificate was refused. True once that holds for every node, so that waiting is of no use.</summary>
    public bool Distrust()
    {
        (_untrusted ??= []).Add(Node);
        return _untrusted.Count >= ring.Count;
    }

    /// <summary>The call has made progress, so the next failure counts as its first.</summary>
    public void ResetClock() => _failedAt = null;

    /// <summary>After a failure of the node. False if the call has to give up.</summary>
    public Task<bool> TryNextNodeAsync(CancellationToken cancellation)
    {
        LeaveNode();
        return TryAgainAsync(cancellation);
    }

    /// <summary>After any failure. False if the call has to give up.</summary>
    public async Task<bool> TryAgainAsync(CancellationToken cancellation)
    {
        _failedAt ??= Stopwatch.GetTimestamp();
        if (Stopwatch.GetElapsedTime(_failedAt.Value) >= retryFor) return false;
        await Task.Delay(pauseAfter(Attempt), cancellation).ConfigureAwait(false);
        return TryAgainAtOnce();
    }

    /// <summary>Without a pause, and whatever time has passed. False if no node is left.</summary>
    public bool TryAgainAtOnce()
    {
        if (nodeOf(Attempt + 1) is not { } next) return false;
        Attempt++;
        Node = next;
        return true;
    }
}
