using System.Text;
using Cluster.Shards.Batches;
using Cluster.Shards.Replica;
using Cluster.Shards.Replica.Opening;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Status;

namespace Cluster.Shards.Host.Leading;

/// <summary>Adds and removes voters on request, and corrects replicas that are wrong about their membership or their leader.</summary>
internal sealed class Membership(ReplicaContext context, WaitingBatches waiting, ReplicaParking parking, Action<long> executeEffects)
{
    private readonly ReplicaCore _core = context.Core;

    /// <summary>The reply waits for the configuration record to commit, like that of a write.</summary>
    public void Execute(CommandBatch batch, Guid node, long now)
    {
        parking.NoteWork(now);
        bool adds = batch[0].Kind == CommandKind.AddVoter;
        var verdict = adds ? _core.AddReplica(node, vote: true, now) : _core.Remove(node, now);
        if (verdict != MembershipVerdict.Started)
        {
            // Repeating the command after a lost reply must succeed.
            if (verdict == MembershipVerdict.AlreadySo || (!adds && verdict == MembershipVerdict.NotAMember)) batch.Replies.SetOk(0);
            else batch.Replies.SetError(0, ErrorFor(verdict));
            batch.Complete();
            return;
        }

        var before = _core.Configuration.Lsn;
        executeEffects(now);
        var lsn = _core.Configuration.Lsn;
        if (lsn <= before)
        {
            batch.Reject(ShardErrors.LeaderChanged);
            return;
        }

        context.Logger.Info("{Change} {Node} on request, with the configuration at LSN {Lsn}",
            adds ? "adding" : "removing", node, lsn.Value);
        batch.Arguments[0].AppendedLsn = lsn.Value;
        batch.Replies.SetOk(0);
        waiting.Add(batch, ReplyDependency.BlindWrite(lsn, WritePolicy.Quorum));
    }

    /// <summary>On the leader. A removed replica has no other way to learn of its removal.</summary>
    public void NotifyIfRemoved(Guid from, IShardMessage message)
    {
        if (message is not (Pull or VoteRequest or ReplicaStatusMessage)) return;
        var configuration = _core.Configuration;
        if (configuration.Lsn > _core.Commit || configuration.TryFind(from, out _)) return;
        context.Send(from, new NotAMemberMessage(configuration.Lsn.Value, configuration.LastIncarnation));
    }

    /// <summary>Returns null for an outdated message: a later incarnation means that this replica is a member again.</summary>
    public Reopening? VacateIfCurrent(NotAMemberMessage removed)
    {
        if (context.Leadership.IsLeading || Math.Abs(_core.Incarnation) > removed.LastIncarnation) return null;
        context.Logger.Info("the configuration at LSN {ConfigurationLsn} removed this replica; deleting its data",
            removed.ConfigurationLsn);
        return new Reopening.Vacate(context.Logger);
    }

    /// <summary>A member that is catching up may not know its leader. It repeats its status every second.</summary>
    public void RemindOfLeader(Guid member, ReplicaStatusMessage status, long now)
    {
        if (!context.Leadership.IsLeading || status.State != ShardState.CatchingUp || !_core.Configuration.TryFind(member, out _)) return;
        parking.Unpark(now);
        _core.LinkRestored(member, now);
    }

    private static ReadOnlySpan<byte> ErrorFor(MembershipVerdict verdict) => verdict switch
    {
        MembershipVerdict.NotLeader => ShardErrors.LeaderChanged,
        MembershipVerdict.Transferring => ShardErrors.TransferUnderWay,
        MembershipVerdict.TermNotCommitted => "TRYAGAIN the shard's leader is new and has not committed a record yet"u8,
        MembershipVerdict.ChangePending => "TRYAGAIN an earlier change of the shard's members is not committed yet"u8,
        MembershipVerdict.NotAMember => "ERR that node has no replica of the shard"u8,
        MembershipVerdict.LastVoter => "ERR a shard keeps at least one voter"u8,
        _ => Encoding.UTF8.GetBytes($"NOREPLICAS the shard's members cannot be changed now: {verdict}"),
    };
}
