using Akka.Configuration;
using Akka.Dispatch;

namespace Cluster.Actors.Dispatch;

/// <summary>The type that a dispatcher's <c>executor</c> names to get a <see cref="ShardExecutor"/>.</summary>
internal sealed class ShardExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new ShardExecutor(id);
}
