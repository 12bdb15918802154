using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Threads;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Clients;

/// <summary>The product's <see cref="WriteCombiner"/> for one shard of one process, on a loop that is always busy.</summary>
internal sealed class SimulatedCombiner(SimulatedWorld world, NodeProcess process, int shard) : WorkLoop
{
    private readonly WriteCombiner _combiner = new(process.Router.QueueOf(shard), new CombinerCounters(), process.Node.Clock)
    {
        Random = world.Clients.SessionRandom,
    };

    public override bool HasOtherWork => true;

    public bool TryAdd(CommandBatch batch) => _combiner.TryAdd(batch, this);

    public override void Post(IThreadPoolWorkItem work) => world.Loop.After(20, new Posted(process, work));

    public override void PostUrgent(IThreadPoolWorkItem work) => Post(work);

    public override void PostTurn(IThreadPoolWorkItem turn) => Post(turn);

    public override void Defer(IThreadPoolWorkItem work) => Post(work);

    private sealed class Posted(NodeProcess process, IThreadPoolWorkItem work) : SimulationEvent
    {
        public override void Run()
        {
            if (process.MayRun(this))
                work.Execute();
        }
    }
}
