namespace Cluster.Actors.Shards.Core;

/// <summary>The result of a request to change the members. Only Started changes anything.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembershipVerdict : byte
{
    /// <summary>A configuration record is appended. ConfigurationCommitted follows, unless a failover undoes the change.</summary>
    Started = 0,

    NotLeader = 1,

    /// <summary>A leadership transfer is in progress.</summary>
    Transferring = 2,

    /// <summary>No record of this term is committed yet.</summary>
    TermNotCommitted = 3,

    /// <summary>An earlier change is not committed yet.</summary>
    ChangePending = 4,

    /// <summary>The configuration is already as requested.</summary>
    AlreadySo = 5,

    NotAMember = 6,

    /// <summary>The only voter cannot be removed.</summary>
    LastVoter = 7,

    /// <summary>
    /// No majority of the resulting voters is both intact and recently heard, so the change could block the shard permanently. The request
    /// wakes a parked shard, and a retry may then succeed.
    /// </summary>
    NoMajorityHeard = 9,
}

// Membership on the leader's side (R9).
// Invariant V1: a configuration is appended only after the previous one and a record of this term are committed. So two configurations in
// effect differ by one voter, and their majorities overlap. The exception follows a roll call, which has shown that no majority is left.
// Invariant V2: an incarnation is issued once, because the configuration stores the highest. A replica learns its incarnation only after
// the commit, so no truncation can revoke it.
// Invariant V3: the voters change only while a majority of the resulting voters is reachable and intact. So removing a healthy voter
// never leaves the shard dependent on a dead or empty one.
// Crashes: an uncommitted record may be truncated, which restores the previous configuration. A new leader that has the record commits it
// with its no-op. A replica that crashes before saving its incarnation receives it again.
public sealed partial class ReplicaCore
{
    /// <summary>An AppendConfiguration is pending.</summary>
    private bool _changing;

    /// <summary>The newest configuration that no truncation can undo.</summary>
    public Configuration CommittedConfiguration => _configurations.Committed;

    /// <summary>
    /// Adds a learner with a new incarnation. With <paramref name="vote"/> the learner, new or existing, is marked for promotion. The mark
    /// is part of the configuration and survives a failover.
    /// </summary>
    public MembershipVerdict AddReplica(Guid node, bool vote, long now)
    {
        Configuration current = Configuration;
        if (current.IsVoter(node) || (current.TryFind(node, out _) && (!vote || current.IsPromoting(node))))
            return IsLeading ? MembershipVerdict.AlreadySo : MembershipVerdict.NotLeader;
        bool isMember = current.TryFind(node, out _);
        return Change(isMember ? current.WithPromise(node) : current.WithLearner(node, vote), now);
    }

    /// <summary>Adds a reader's replica, or makes a member one. For a voter that changes the majority as its removal does.</summary>
    internal MembershipVerdict MakeReader(Guid node, long now) =>
        Configuration.IsReader(node) ? MembershipVerdict.AlreadySo
        : Configuration.IsVoter(node) && Configuration.Voters.Length == 1 ? MembershipVerdict.LastVoter
        : Change(Configuration.WithReader(node), now);

    /// <summary>
    /// Removes a voter or learner. A leader that removes itself leads until the commit, without counting its own copy. Then it transfers
    /// leadership.
    /// </summary>
    public MembershipVerdict Remove(Guid node, long now)
    {
        if (!IsLeading)
            return MembershipVerdict.NotLeader;
        if (!Configuration.TryFind(node, out _))
            return MembershipVerdict.NotAMember;
        if (Configuration.IsVoter(node) && Configuration.Voters.Length == 1)
            return MembershipVerdict.LastVoter;
        return Change(Configuration.Without(node), now);
    }

    /// <summary>V1.</summary>
    private MembershipVerdict MayChange()
    {
        if (!IsLeading)
            return MembershipVerdict.NotLeader;
        if (_transfer is not null)
            return MembershipVerdict.Transferring;
        if (_commit < _noOp && _settings.Planted != PlantedBug.ConfigurationBeforeNoOp)
            return MembershipVerdict.TermNotCommitted;
        // The planted bug also ignores an inherited, uncommitted configuration.
        bool pending =
            Configuration.Lsn > _commit && (Configuration.Lsn >= _noOp || _settings.Planted != PlantedBug.ConfigurationBeforeNoOp);
        return _changing || (pending && _settings.Planted != PlantedBug.TwoChangesAtOnce)
            ? MembershipVerdict.ChangePending
            : MembershipVerdict.Started;
    }

    private MembershipVerdict Change(Configuration next, long now)
    {
        MembershipVerdict verdict = MayChange();
        if (verdict != MembershipVerdict.Started)
            return verdict;
        Unpark(now);
        if (!IsMajorityHeard(next, now) && _settings.Planted != PlantedBug.ConfigurationBeforeNoOp)
            return MembershipVerdict.NoMajorityHeard;
        AppendConfiguration(next);
        Finish();
        return verdict;
    }

    private void AppendConfiguration(Configuration next)
    {
        _changing = true;
        ref Effect effect = ref _effects.Add(EffectKind.AppendConfiguration);
        effect.Term = _term;
        effect.Configuration = next;
    }

    /// <summary>V3. Always true for a change that affects only learners.</summary>
    private bool IsMajorityHeard(Configuration next, long now)
    {
        if (next.Voters.SequenceEqual(Configuration.Voters))
            return true;
        int heard = next.IsVoter(_self, _incarnation) ? 1 : 0;
        foreach (MemberProgress member in _members)
        {
            bool isHeard = member.Echo > 0 && now - member.Echo < _settings.ElectionTimeoutMicros;
            if (isHeard && !member.WantsRenewal && next.IsVoter(member.Member.Node, member.Member.Incarnation))
                heard++;
        }

        return heard >= next.Majority;
    }

    /// <summary>The changes that a leader starts itself: new incarnations first, then promotions.</summary>
    private void TryNextChange(long now)
    {
        if (_members.Length == 0 || MayChange() != MembershipVerdict.Started)
            return;
        foreach (MemberProgress member in _members)
        {
            if (member.WantsRenewal)
            {
                Change(Configuration.WithRenewed(member.Member.Node), now);
                return;
            }
        }

        for (int i = 0; i < Configuration.Promoting; i++)
        {
            Member learner = Configuration.Learners[i];
            if (HasCaughtUp(learner, now))
            {
                Change(Configuration.WithVoter(learner.Node), now);
                return;
            }
        }
    }

    /// <summary>
    /// Catch-up rounds, as in Raft. A round ends when the learner holds what the leader had at its start. A learner has caught up if it
    /// has just finished a round within an election timeout.
    /// </summary>
    private void NoteCatchUp(MemberProgress member, long now)
    {
        if (member.IsVoter || !IsLeading)
            return;
        if (!member.RoundTarget.IsNone && member.Durable >= member.RoundTarget)
        {
            if (now - member.RoundSince <= _settings.ElectionTimeoutMicros)
                member.CaughtUpAt = now;
            member.RoundTarget = Lsn.None;
            TryNextChange(now);
        }

        if (member.RoundTarget.IsNone)
            (member.RoundTarget, member.RoundSince) = (_last, now);
    }

    private bool HasCaughtUp(Member learner, long now) =>
        MemberOf(learner.Node, learner.Incarnation) is { CaughtUpAt: > long.MinValue } member
        && now - member.CaughtUpAt <= _settings.ElectionTimeoutMicros;

    /// <summary>R9: waits for the commit, so the next leader has the configuration without this replica.</summary>
    private void StepDownIfRemoved(long now)
    {
        if (Configuration.Lsn <= _commit && !Configuration.IsVoter(_self, _incarnation))
            TransferAway(TransferReason.Removed, now);
    }

    private void ReportCommittedConfiguration()
    {
        if (_configurations.CommitAdvanced(_commit))
            _effects.Add(EffectKind.ConfigurationCommitted).Configuration = _configurations.Committed;
    }

    /// <summary>Rejects a pull from a non-member or from another incarnation of a member.</summary>
    private void RefuseStranger(Guid from, in Pull pull, long now)
    {
        bool committed = Configuration.Lsn <= _commit;
        long issued = 0;
        if (Configuration.TryFind(from, out Member member))
        {
            // V2: a higher incarnation is meant for this replica. One that it has lost must be replaced.
            if (member.Incarnation > Math.Abs(pull.Incarnation))
                issued = committed ? member.Incarnation : 0;
            else if (pull.Incarnation < 0)
                MarkForRenewal(from);
        }

        Refuse(from, in pull, PullOutcome.NotRegistered, issued);
        TryNextChange(now);
    }

    private void MarkForRenewal(Guid node)
    {
        foreach (MemberProgress member in _members)
            member.WantsRenewal |= member.Member.Node == node;
    }
}
