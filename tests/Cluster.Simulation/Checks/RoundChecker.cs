using Cluster.Replication.Rounds;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Checks the rounds that links ask and answer for one shard (R27, R28), against the true state of the replicas:
/// <list type="bullet">
/// <item>a link reports only the term and incarnation that its running replica has;</item>
/// <item>a term is withdrawn before a later one is saved;</item>
/// <item>a read is confirmed only by answers that a majority of the present voters gave in the leader's term, after the read began.</item>
/// </list>
/// </summary>
internal sealed class RoundChecker(SimulatedWorld world)
{
    /// <summary>When the newest answer left that has reached the asking node.</summary>
    private readonly Dictionary<(int Asker, Member Voter, Term Term), long> _answeredAt = [];

    public void Saves(SimulatedReplica replica, in ReplicaState state)
    {
        var published = replica.Process.Router.QueueOf(replica.Shard.Id).Published;
        if (published.Incarnation > 0 && published.Term < state.Term)
            world.Fail($"{replica}: saves term {state.Term} while it publishes term {published.Term}");
    }

    public void Answers(SimulatedReplica replica, in ReadAnswer answer)
    {
        if (world.Loop.Now < world.Settings.LevelRaisedAt)
            world.Fail($"{replica}: gets a question that a node below its feature level cannot read");
        if (answer.Incarnation > 0 && (replica.Core?.Term, replica.Core?.Incarnation) != (answer.Term, answer.Incarnation))
            world.Fail($"{replica}: its link reports term {answer.Term} and incarnation {answer.Incarnation}, which it does not have");
    }

    public void AnswerArrives(Packet packet)
    {
        var key = (packet.To.Index, new Member(packet.From.Id, packet.Source.Incarnation), packet.Source.Term);
        _answeredAt[key] = Math.Max(_answeredAt.GetValueOrDefault(key), packet.Source.SentAt);
    }

    /// <summary>A read of that node's connection is complete without a turn of the shard.</summary>
    public void Confirmed(SimulatedReplica replica, long beganAt)
    {
        world.Coverage.ReadsConfirmedByLinks++;
        if (replica.Core is not { IsLeading: true } core)
        {
            world.Fail($"{replica}: confirms a read although it does not lead");
            return;
        }

        int voters = core.Configuration.Voters.Count(voter =>
            voter.Node == replica.Node.Id || _answeredAt.GetValueOrDefault((replica.Node.Index, voter, core.Term), -1) >= beganAt);
        if (voters < core.Configuration.Majority)
            world.Fail($"{replica}: confirms a read in term {core.Term} with {voters} of {core.Configuration.Voters.Length} voters");
    }
}
