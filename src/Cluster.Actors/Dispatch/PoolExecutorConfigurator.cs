using Akka.Configuration;
using Akka.Dispatch;
using Cluster.Platform.Threading;

namespace Cluster.Actors.Dispatch;

/// <summary>Gives a dispatcher a pool of its own. Akka's fork-join-executor would keep all its threads, and let them spin.</summary>
internal sealed class PoolExecutorConfigurator(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    public override ExecutorService Produce(string id) => new Executor(id);

    private sealed class Executor(string id) : ExecutorService(id)
    {
        /// <summary>Some of Akka's actors block while the cluster extension starts, so the cores are no measure for it.</summary>
        private readonly WorkerPool _pool = new("actors", threadsMax: 16);

        public override void Execute(IRunnable run) => _pool.Post(run);

        /// <summary>Idle threads end by themselves.</summary>
        public override void Shutdown()
        {
        }
    }
}
