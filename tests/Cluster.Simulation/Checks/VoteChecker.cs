using Cluster.Shards.Replica;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>R1 for one replica: its term never falls, it votes once per term, and both are durable before a peer sees them.</summary>
internal sealed class VoteChecker(SimulatedWorld world, ShardGroup shard, SimulatedNode node)
{
    private readonly Dictionary<Term, Guid> _votes = [];
    private ReplicaState _durable;
    private Term _term;

    public void Started(in ReplicaState state)
    {
        CheckFollowsDurable("starts with", state);
        (_durable, _term) = (state, state.Term);
    }

    public void Saves(in ReplicaState state) => CheckFollowsDurable("saves", state);

    /// <summary>Only a confirmed save is a promise. A failed one may or may not reach the disk.</summary>
    public void Saved(in ReplicaState state)
    {
        _durable = state;
        var saved = node.SavedState(shard)!.Value;
        CheckFollowsDurable("has on disk", new ReplicaState(saved.Term, saved.VotedFor, saved.Incarnation));
    }

    public void HasTerm(Term term)
    {
        if (term < _term)
            Fail($"term {_term} falls to {term}");
        _term = term;
    }

    /// <summary>A restart must not find a log that is newer than the saved term.</summary>
    public void TakesRecordsOf(Term term)
    {
        if (term > _durable.Term)
            Fail($"takes records of term {term} while only term {_durable.Term} is durable");
    }

    public void Sends(Guid to, IShardMessage message)
    {
        (Term Term, Guid? Vote) shown = message switch
        {
            Pull pull => (pull.Term, null),
            PullAnswerMessage answer => (answer.Answer.Term, null),
            Ack ack => (ack.Term, null),
            LeaderNotice notice => (notice.Term, null),
            TimeoutNow order => (order.Term, null),
            VoteRequest request => (request.Term, request.PreVote ? null : node.Id),
            VoteReply reply => (reply.Term, reply is { PreVote: false, Granted: true } ? to : null),
            _ => default,
        };
        if (shown.Term > _durable.Term)
            Fail($"sends a message of term {shown.Term} while only term {_durable.Term} is durable");
        if (shown.Vote is not { } vote)
            return;
        if (_durable.Term != shown.Term || _durable.Vote != vote)
            Fail($"sends a vote in term {shown.Term} that is not durable");
        if (!_votes.TryAdd(shown.Term, vote) && _votes[shown.Term] != vote)
            Fail($"votes twice in term {shown.Term}");
    }

    private void CheckFollowsDurable(string verb, in ReplicaState state)
    {
        if (state.Term < _durable.Term || (state.Term == _durable.Term && _durable.Vote is { } vote && state.Vote != vote))
            Fail($"{verb} {Text(state)} after {Text(_durable)} was durable");
    }

    private static string Text(in ReplicaState state) => $"term {state.Term}, vote {SimulatedWorld.NameOf(state.Vote)}";

    private void Fail(string violation) => world.Fail($"shard {ShardId.TextOf(shard.Id)}, node {node.Index}: {violation}");
}
