using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage;

namespace Cluster.Simulation.Checks;

/// <summary>No replica holds a lease once a later term has a leader, whether or not a client reads at that moment (R7, R21).</summary>
internal sealed class LeaseChecker(SimulatedWorld world, ShardGroup shard)
{
    private Term _newest;

    public void Elected(Term term)
    {
        _newest = term > _newest ? term : _newest;
        foreach (var node in world.Nodes)
        {
            if (node.Find(shard) is { } replica)
                Check(replica);
        }
    }

    public void Check(SimulatedReplica replica)
    {
        if (replica.Core is { IsLeading: true } core && core.Term < _newest && replica.Node.Clock.Now < core.ConfirmedUntil)
            world.Fail($"{replica}: holds a lease in term {core.Term} after the election of term {_newest}");
    }
}
