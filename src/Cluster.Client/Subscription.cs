using Cluster.Client.Subscriptions;

namespace Cluster.Client;

/// <summary>A registered subscription. It is a service with its name as the key.</summary>
public sealed class Subscription
{
    internal Subscription(string name, IRunner runner)
    {
        Name = name;
        Runner = runner;
    }

    public string Name { get; }

    internal IRunner Runner { get; }

    /// <summary>
    /// Makes the subscription run its reset and begin again: with a copy, or after FromNow with the next change. Any instance may call
    /// it. It returns when that is stored. The instance that runs the subscription begins within some seconds.
    /// </summary>
    public Task RebuildAsync(CancellationToken cancellationToken = default) => Runner.RebuildAsync(cancellationToken);
}
