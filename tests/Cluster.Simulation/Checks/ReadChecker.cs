using Cluster.Shards.Batches.Forwarding;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Checks how the leaders of one shard confirm reads (R7, R21, R22):
/// <list type="bullet">
/// <item>no later leader existed when a read began, and its own leader has committed a record;</item>
/// <item>no replica holds a lease once a later term has a leader, whether or not a client reads at that moment;</item>
/// <item>an endorsement is used only if its sender was in the leader's term, and completes a majority.</item>
/// </list>
/// A lease that has outlasted a frozen clock is exempt, for commands that only read (G16).
/// </summary>
internal sealed class ReadChecker(
    SimulatedWorld world, ShardGroup shard, IReadOnlyDictionary<Term, (int Node, long ElectedAt)> leaders)
{
    /// <summary>Batches are pooled, so each entry is that of the batch's last arrival.</summary>
    private readonly Dictionary<CommandBatch, (ForwardSource Source, bool IsMajority)> _forwarded = [];

    private Term _newest;

    public void Elected(Term term)
    {
        _newest = term > _newest ? term : _newest;
        foreach (var node in world.Nodes)
        {
            if (node.Find(shard) is { } replica)
                CheckLease(replica);
        }
    }

    public void CheckLease(SimulatedReplica replica)
    {
        if (replica.Core is { IsLeading: true } core && core.Term < _newest && replica.Node.Clock.Now < core.ConfirmedUntil
            && !IsExempt(replica))
            world.Fail($"{replica}: holds a lease in term {core.Term} after the election of term {_newest}");
    }

    public void Arrives(CommandBatch batch, ForwardSource source) => _forwarded[batch] = (source, false);

    public void Takes(ReplicaCore core, Guid self, Guid sender, CommandBatch batch)
    {
        var (source, voters) = (_forwarded[batch].Source, core.Configuration);
        bool isMajority = voters.Majority <= 2 && voters.IsVoter(self, core.Incarnation) && voters.IsVoter(sender, source.Incarnation);
        _forwarded[batch] = (source, isMajority && source.Term == core.Term);
    }

    /// <summary>The replica has evaluated a command that changed nothing, as the leader of that term, and replies.</summary>
    public void Served(SimulatedReplica replica, Term term, CommandBatch batch, long arrivedAt)
    {
        bool isEndorsed = batch is { Owner: ForwardOrigin, Progress.ConfirmedBy.IsNone: false };
        if (isEndorsed && !_forwarded[batch].IsMajority)
            world.Fail($"{replica}: serves a read on the endorsement of {_forwarded[batch].Source}, which is no majority in term {term}");
        if (shard.Checker.Committed.Last.Term < term)
            world.Fail($"{replica}: serves a read before a record of term {term} is committed");
        world.Coverage.EndorsedReads += isEndorsed ? 1 : 0;
        world.Coverage.LeaseReads += !isEndorsed && batch.OnlyReads && replica.HoldsLease ? 1 : 0;

        long beganAt = isEndorsed ? _forwarded[batch].Source.SentAt : arrivedAt;
        foreach (var (newer, leader) in leaders)
        {
            if (newer <= term || leader.ElectedAt >= beganAt)
                continue;
            if (isEndorsed || batch.HasWrite || !IsExempt(replica))
                world.Fail($"{replica}: serves a read in term {term} that began after the election of term {newer}");
            world.Clients.MayReadStaleNow();
        }
    }

    private static bool IsExempt(SimulatedReplica replica) => replica.Reads == ReadMode.Lease && replica.Node.Clock.WasFrozenLately;
}

/// <summary>When a batch was forwarded, and what its sender's replica was then. Without a running one, the term is none.</summary>
internal readonly record struct ForwardSource(long SentAt, Term Term, long Incarnation);
