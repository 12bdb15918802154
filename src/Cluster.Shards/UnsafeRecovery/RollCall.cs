using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>
/// A replica without a leader asks every node what it has of the shard (R19). If replicas in doubt leave no candidate a majority, the one
/// with the newest log continues as the only voter, and the others rejoin it.
/// </summary>
/// <remarks>
/// Invariants:
/// K1 A finding stays true. Only a leader ends a doubt, and a lost folder is durably given up before anyone continues without it.
/// K2 One replica continues. A round ends if the caller's standing changes, or if any message shows a better claim.
/// A round stores nothing. A crash before the new configuration is durable leaves the shard as blocked as it was.
/// </remarks>
internal sealed class RollCall(ReplicaContext context, LocalShard local, long round) : ReplicaPart
{
    private Roll? _roll;
    private long _round = round;
    private long _callAt = context.Clock.Now + context.ElectionTimeoutMicros;

    /// <summary>Null until the topology is known.</summary>
    public Roster? Nodes { get; set; }

    public override void Advance(long now)
    {
        if (now < _callAt || Nodes is null) return;
        _callAt = now + context.ElectionTimeoutMicros;
        var last = _roll;
        _roll = null;
        if (!context.Core.IsAdrift(now))
        {
            context.Cell.Obstacle = null;
            return;
        }

        if (last?.Judge() == RollVerdict.Incomplete && last.Standings.Any(standing => standing.IsInDoubt))
            Report("a replica may have lost acknowledged records, so it waits for a leader or for an answer from every node. "
                + $"Start or upgrade {string.Join(", ", last.Missing.Select(Nodes.NameOf))}");
        _roll = new Roll(context.Self, context.Core.Configuration, Own(RollCallKind.Call, ++_round, now));
        foreach (var node in Nodes.Callable)
            if (node != context.Self) context.Send(node, _roll.Call);
        Conclude(_roll, now);
    }

    public void Receive(Guid from, RollCallMessage message, long now)
    {
        if (message.Kind == RollCallKind.Call && Nodes is not null) context.Send(from, Own(RollCallKind.Answer, message.Round, now));
        if (_roll?.YieldsTo(from, message.Standing) == true) _roll = null;
        if (_roll is null || message.Kind != RollCallKind.Answer || message.Round != _round) return;
        _roll.Add(from, message);
        Conclude(_roll, now);
    }

    private RollCallMessage Own(RollCallKind kind, long number, long now) =>
        new(kind, number, StandingAt(now), context.Core.Electorate, Nodes!.All);

    private Standing StandingAt(long now)
    {
        var core = context.Core;
        var holding = core.IsAdrift(now) ? Holding.Log : Holding.Active;
        return new Standing(holding, core.Term, core.Incarnation, core.LastTerm, core.Last, local.AcceptsLoss);
    }

    private void Conclude(Roll roll, long now)
    {
        var verdict = roll.Judge();
        if (verdict == RollVerdict.Incomplete) return;
        _roll = null;
        if (verdict == RollVerdict.Wait || now >= _callAt || StandingAt(now) != roll.Call.Standing) return;
        if (verdict == RollVerdict.NeedsOperator)
        {
            Report("a majority of this shard's voters may have lost acknowledged records, so it has no leader. Bring their folders back. "
                + $"Or stop this node, run {local.Options.Command("repair --accept-loss")} and start it: "
                + $"the shard then continues from the newest log, which ends here at LSN {context.Core.Last.Value}");
        }
        else if (roll.LostFolders is [_, ..] lost)
        {
            foreach (var node in lost) context.Send(node, roll.Call with { Kind = RollCallKind.GiveUp });
        }
        else
        {
            context.Logger.Warning(
                "no leader can be elected, and no node has a newer log: this replica continues the shard after LSN {Lsn}. {Loss}",
                context.Core.Last.Value, roll.LosesNothing ? "No committed record is lost" : "Any later records are lost");
            var term = new Term(roll.Standings.Max(standing => standing.Term.Value));
            context.Core.ContinueAlone(term, roll.Standings.Max(standing => Math.Abs(standing.Incarnation)), now);
        }
    }

    private void Report(string problem)
    {
        if (problem != context.Cell.Obstacle) context.Logger.Error(null, "{Obstacle}", context.Cell.Obstacle = problem);
    }
}
