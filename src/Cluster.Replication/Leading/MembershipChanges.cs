namespace Cluster.Replication.Leading;

/// <summary>
/// A leader's changes of the configuration, one server at a time as in Raft's dissertation (R9). A new member begins as a learner. The
/// leader promotes it once it has caught up, and gives a new incarnation to a member that may have lost records.
/// Invariants:
/// I1. A configuration is appended only after the previous one and a record of this term are committed. So two configurations in effect
///     differ by one voter, and their majorities overlap. The exception follows a roll call, which has shown that no majority is left.
/// I2. An incarnation is issued once, because the configuration stores the highest. A replica learns its incarnation only after the
///     commit, so no truncation can revoke it.
/// I3. The voters change only while a majority of the resulting voters is reachable and intact. So removing a healthy voter never leaves
///     the shard dependent on a dead or empty one.
/// After a crash an uncommitted record may be truncated, which restores the previous configuration. A new leader that has the record
/// commits it with its no-op. A replica that crashes before it has saved its incarnation receives it again.
/// </summary>
internal sealed class MembershipChanges(LocalReplica replica, ProgressTracker tracker, Lsn noOp)
{
    private readonly ReplicaLog _log = replica.Log;

    /// <summary>The owner has yet to execute an AppendConfiguration.</summary>
    public bool IsAppending { get; private set; }

    /// <summary>I1: why no change may begin now, or null.</summary>
    public MembershipVerdict? Obstacle =>
        _log.Commit < noOp ? MembershipVerdict.TermNotCommitted
        : IsAppending || !_log.IsConfigurationCommitted ? MembershipVerdict.ChangePending
        : null;

    /// <summary>Needs the absence of an <see cref="Obstacle"/>.</summary>
    public MembershipVerdict Begin(Configuration next, long now)
    {
        if (!IsMajorityHeard(next, now))
            return MembershipVerdict.NoMajorityHeard;
        Append(next);
        return MembershipVerdict.Started;
    }

    public void Append(Configuration next)
    {
        IsAppending = true;
        ref Effect effect = ref replica.Effects.Add(EffectKind.AppendConfiguration);
        effect.Term = replica.Term;
        effect.Configuration = next;
    }

    public void Appended() => IsAppending = false;

    /// <summary>Begins one of the changes that a leader makes by itself: new incarnations first, then promotions.</summary>
    public void BeginDueChange(long now)
    {
        if (Obstacle is null && DueChange(now) is { } next)
            Begin(next, now);
    }

    /// <summary>
    /// Catch-up rounds, as in Raft. A round ends when the learner holds what the leader had at its start. The learner has caught up if that
    /// took no longer than an election timeout. Returns true if a round has ended.
    /// </summary>
    public bool TrackCatchUp(MemberProgress learner, long now)
    {
        bool hasEnded = !learner.RoundTarget.IsNone && learner.Durable >= learner.RoundTarget;
        if (hasEnded && now - learner.RoundSince <= replica.Settings.ElectionTimeoutMicros)
            learner.CaughtUpAt = now;
        if (hasEnded || learner.RoundTarget.IsNone)
        {
            learner.RoundTarget = _log.Last;
            learner.RoundSince = now;
        }

        return hasEnded;
    }

    /// <summary>Rejects a pull from a node that is no member, or from another incarnation of a member.</summary>
    public void RefuseStranger(Guid from, in Pull pull)
    {
        long issued = 0;
        if (tracker.Find(from) is { } member)
        {
            // I2: a higher incarnation is meant for this replica. One that it has lost must be replaced.
            if (member.Member.Incarnation > Math.Abs(pull.Incarnation))
                issued = _log.IsConfigurationCommitted ? member.Member.Incarnation : 0;
            else if (pull.Incarnation < 0)
                member.WantsRenewal = true;
        }

        replica.RefusePull(from, pull, PullOutcome.NotRegistered, issued);
    }

    private Configuration? DueChange(long now)
    {
        Configuration current = _log.Configuration;
        foreach (MemberProgress member in tracker.Members)
        {
            if (member.WantsRenewal)
                return current.WithRenewed(member.Member.Node);
        }

        for (int i = 0; i < current.Promoting; i++)
        {
            if (HasJustCaughtUp(current.Learners[i], now))
                return current.WithVoter(current.Learners[i].Node);
        }

        return null;
    }

    private bool HasJustCaughtUp(Member learner, long now) =>
        tracker.Find(learner.Node, learner.Incarnation) is { CaughtUpAt: > long.MinValue } member
        && now - member.CaughtUpAt <= replica.Settings.ElectionTimeoutMicros;

    /// <summary>I3. Always true for a change that affects only learners.</summary>
    private bool IsMajorityHeard(Configuration next, long now)
    {
        if (next.Voters.SequenceEqual(_log.Configuration.Voters))
            return true;
        int heard = next.IsVoter(replica.Id, replica.Incarnation) ? 1 : 0;
        foreach (MemberProgress member in tracker.Members)
        {
            if (tracker.IsHeard(member, now) && !member.WantsRenewal && next.IsVoter(member.Member.Node, member.Member.Incarnation))
                heard++;
        }

        return heard >= next.Majority;
    }
}
