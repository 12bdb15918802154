using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// The workers and throttles that the transfers of all shards of a node share. The workers serve no client reads. Thread-safe.
/// </summary>
/// <param name="bytesPerSecond">The limit for all copies together. With 0, <see cref="CopyThrottle"/> chooses the rate.</param>
public sealed class NodeTransfers(TimeProvider time, IBlockingWorkers? workers = null, long bytesPerSecond = 0) : IDisposable
{
    public IBlockingWorkers Workers { get; } = workers ?? new BlockingWorkers(threads: 2, expectsOnlyReads: true);

    public CopyThrottle Throttle { get; } = new(time, bytesPerSecond);

    internal LeadershipThrottle LeadershipThrottle { get; } = new(atOnceMax: 8);

    public void Dispose() => Workers.Dispose();
}
