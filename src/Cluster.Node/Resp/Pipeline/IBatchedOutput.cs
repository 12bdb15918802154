namespace Cluster.Node.Resp;

/// <summary>An output whose short replies can leave together with those of other clients.</summary>
internal interface IBatchedOutput
{
    /// <summary>
    /// Returns false, and does nothing, if that would not pay. Otherwise <paramref name="sent"/> must be awaited. It does not wait for the
    /// client. What the kernel has not taken by then is unflushed again.
    /// </summary>
    bool TrySendInBatch(out ValueTask sent);
}
