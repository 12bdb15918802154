using Cluster.Actors.Topology;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Nodes;

/// <summary>
/// Replaces Akka.Cluster for one process, and feeds the product's <see cref="PresenceMarks"/>. Its events are late and out of order, and
/// some are false. The marks of the last moment stay when the faults stop, so service must return although they are wrong.
/// </summary>
internal sealed class SimulatedGossip(SimulatedWorld world, SimulatedNode self)
{
    private readonly PresenceMarks _marks = new();
    private readonly (NodeProcess? Process, long Uid, bool IsCutOff, long DoubtedUntil)[] _members =
        new (NodeProcess?, long, bool, long)[world.Nodes.Length];

    public void Tick()
    {
        foreach (var node in world.Nodes)
        {
            ref var member = ref _members[node.Index];
            if (node.IsUp && node.Process != member.Process)
            {
                if (member.Process is not null)
                    Tell(node, MemberChange.Removed);
                member = (node.Process, member.Uid + 1, false, 0);
                Tell(node, MemberChange.Up);
            }

            if (member.IsCutOff == Reaches(node))
                Tell(node, (member.IsCutOff = !member.IsCutOff) ? MemberChange.Unreachable : MemberChange.Reachable);
        }

        if (!world.Faults.Sometimes(0.1))
            return;
        world.Coverage.FalseMemberEvents++;
        var victim = world.Random.Pick(world.Nodes);
        Tell(victim, world.Random.Pick<MemberChange>(Enum.GetValues<MemberChange>()));
        // Its reports fail too. Otherwise most false events would never reach a shard.
        _members[victim.Index].DoubtedUntil = world.Loop.Now + world.Random.Around(2_000_000);
    }

    public void Tell(SimulatedNode node, MemberChange change)
    {
        long uid = _members[node.Index].Uid;
        bool isLate = world.Faults.Sometimes(0.2);
        world.Coverage.LateMemberEvents += isLate ? 1 : 0;
        world.Loop.After(world.Random.Around(isLate ? 3_000_000 : 50_000), () => _marks.Note(SimulatedWorld.NameOf(node.Id), uid, change));
    }

    public TopologyContent Mark(TopologyContent content) => _marks.Apply(
        content, id => world.NodeOf(id) is var node && Reaches(node) && world.Loop.Now >= _members[node.Index].DoubtedUntil,
        self.Clock.Now);

    private bool Reaches(SimulatedNode node) => node.Process is { IsPaused: false } && !world.Network.IsBlocked(node, self);
}
