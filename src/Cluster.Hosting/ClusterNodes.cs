using System.Collections;
using Microsoft.Extensions.Logging;

namespace Cluster.Hosting;

/// <summary>A whole cluster inside this process, for a test. Disposing it stops the nodes that still run.</summary>
public sealed class ClusterNodes : IReadOnlyList<ClusterNode>, IAsyncDisposable
{
    private readonly List<ClusterNode> _nodes = [];

    private ClusterNodes()
    {
    }

    /// <inheritdoc/>
    public int Count => _nodes.Count;

    /// <inheritdoc/>
    public ClusterNode this[int index] => _nodes[index];

    /// <summary>
    /// Starts nodes as <see cref="ClusterNode.StartAsync"/> does, and waits until every shard has all its voters. Of three nodes or more,
    /// any one may then stop.
    /// </summary>
    /// <param name="count">The number of nodes.</param>
    /// <param name="configure">Called for each node, in their order.</param>
    /// <param name="loggerFactory">Receives the log of all nodes. Without one nothing is logged.</param>
    /// <param name="cancellationToken">Ends the wait and stops the nodes.</param>
    /// <exception cref="ClusterNodeException">A node cannot run. The others are stopped.</exception>
    public static async Task<ClusterNodes> StartAsync(
        int count = 3, Action<ClusterOptions>? configure = null, ILoggerFactory? loggerFactory = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        var cluster = new ClusterNodes();
        void Join(ClusterOptions options)
        {
            foreach (var seed in cluster) options.SeedNodes.Add(seed.SeedAddress);
            configure?.Invoke(options);
            options.WaitUntilReady = false; // It would wait for the replicas after each node.
        }

        try
        {
            while (cluster.Count < count)
            {
                cluster._nodes.Add(await ClusterNode.StartAsync(Join, loggerFactory, cancellationToken).ConfigureAwait(false));
                await cluster[^1].WaitUntilReadyAsync(cancellationToken).ConfigureAwait(false);
            }

            // The last node first: only it is sure to know all the others.
            for (int i = count - 1; i >= 0; i--) await cluster[i].WaitUntilReplicatedAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <inheritdoc/>
    public IEnumerator<ClusterNode> GetEnumerator() => _nodes.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => new(Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask())));
}
