using Cluster.Actors.Topology;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Replicas;

// The topology as this node knows it: from its own replica of the meta shard, or by word of another node, which may be old.
public sealed partial class SimulatedNode
{
    private const long TopologyMicros = 400_000;

    /// <summary>Kept over restarts. Only where there is a meta shard.</summary>
    public TopologyContent Topology { get; private set; } = null!;

    /// <summary>What plans for the cluster that this node is part of.</summary>
    public MetaPlacement? Placement { get; private set; }

    /// <summary>Agreed upon outside of the meta shard's log.</summary>
    public void PlacedBy(MetaPlacement placement, TopologyContent content) => (Placement, Topology) = (placement, content);

    public void TakeUp(TopologyContent content)
    {
        long before = Topology.Epoch;
        if (!content.IsNewerThan(Topology))
        {
            _world.Coverage.StaleEpochsRefused += content.Epoch < before ? 1 : 0;
            if (_world.Planted != OwnerBug.StaleEpochAccepted)
                return;
        }

        Topology = content;
        _world.Trace(this, $"knows the topology of epoch {content.Epoch}");
        if (content.Epoch < before)
            _world.Fail($"node {Index}: the topology falls from epoch {before} to {content.Epoch}");
    }

    private void PlanTopology(int start)
    {
        if (Placement == null)
            return;
        _world.Loop.After(Model.Random.Around(TopologyMicros), new NodeTimer(this, start, () =>
        {
            SpreadTopology();
            PlanTopology(start);
        }));
    }

    private void SpreadTopology()
    {
        if (_replicas[MetaPlacement.Shard] is { IsAlive: true } meta)
            TakeUp(Placement!.ContentOf(meta.Store.FindCommitted(MetaPlacement.Key)));
        int to = Model.Random.Below(_world.Nodes.Length);
        if (to == Index || Topology.Epoch == 1)
            return;
        Message message = _world.Network.Rent();
        message.Kind = MessageKind.Topology;
        message.From = Index;
        message.To = to;
        message.Hybrid = Hybrid.Next();
        message.Topology = Topology;
        _world.Network.Send(message);
    }
}
