using Cluster.Platform.Threading;

namespace Cluster.Shards.Threads;

/// <summary>
/// Where work runs for which an event loop has no time. The runtime's pool is not used: an embedding application can starve it.
/// Clients, shards and each dispatcher have their own, so that none holds up another.
/// </summary>
internal static class NodePools
{
    public static WorkerPool Clients { get; } = Create("client-work");

    internal static WorkerPool Shards { get; } = Create("shard-turns");

    /// <summary>For work on connections that must not run under the caller's locks, such as an eviction.</summary>
    public static void PostForClients(Action work) => Clients.Post(work);

    /// <summary>It has more threads than cores, so that a few slow pieces of work do not stop the rest.</summary>
    internal static WorkerPool Create(string name) => new(name, Environment.ProcessorCount + 4);
}
