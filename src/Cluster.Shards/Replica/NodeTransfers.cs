using System.Runtime.CompilerServices;
using Cluster.Platform.Threading;

namespace Cluster.Shards.Replica;

/// <summary>
/// The workers and throttles that the transfers of all shards of a node share. The workers serve no client reads. Thread-safe.
/// </summary>
/// <param name="bytesPerSecond">The limit for all copies together. With 0, <see cref="CopyThrottle"/> chooses the rate.</param>
internal sealed class NodeTransfers(TimeProvider time, IBlockingWorkers? workers = null, long bytesPerSecond = 0) : IDisposable
{
    public IBlockingWorkers Workers { get; } = workers ?? new BlockingWorkers(threads: 2, expectsOnlyReads: true);

    public CopyThrottle Throttle { get; } = new(time, bytesPerSecond);

    /// <summary>Limits the concurrent automatic leadership transfers. Each pauses a shard for some milliseconds.</summary>
    internal SemaphoreSlim Leaderships { get; } = new(8);

    /// <summary>Belongs to the node's <see cref="Cluster.Shards.Execution.Admission.WriteCredit"/>s.</summary>
    internal StrongBox<int> BacklogShares { get; } = new();

    public void Dispose() => Workers.Dispose();
}
