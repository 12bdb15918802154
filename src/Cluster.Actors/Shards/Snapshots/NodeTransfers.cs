using Cluster.Storage;

namespace Cluster.Actors.Shards;

/// <summary>
/// What the snapshots of all shards of a node share: threads for their disk work, apart from those that read for clients, and the throttle.
/// Owned by the host. Any thread.
/// </summary>
/// <param name="bytesPerSecond">The most that all of them take together; 0: what <see cref="CopyThrottle"/> finds.</param>
public sealed class NodeTransfers(TimeProvider time, IBlockingWorkers? workers = null, long bytesPerSecond = 0) : IDisposable
{
    public IBlockingWorkers Workers { get; } = workers ?? new BlockingWorkers(threads: 2);

    public CopyThrottle Throttle { get; } = new(time, bytesPerSecond);

    /// <summary>Leaderships that the placement takes from this node at the same time.</summary>
    internal LeadershipThrottle LeadershipThrottle { get; } = new(atOnceMax: 8);

    public void Dispose() => Workers.Dispose();
}
