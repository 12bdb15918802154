using System.Numerics;

namespace Cluster.Replication.Leading;

/// <summary>
/// Computes how far each commit policy is met, from the acknowledgements of one term (R10). It lasts as long as the core, because it holds
/// the nodes' regions, and because <see cref="PolicyWaiters"/> compares its version across terms.
/// Invariants:
/// I1. A policy decides only when a client gets its reply. Nothing here affects the commit LSN.
/// I2. A member's absence can fail a write, but never acknowledge one.
/// </summary>
internal sealed class PolicyProgress(LocalReplica replica)
{
    /// <summary>Further regions are not distinguished.</summary>
    private const int RegionsMax = 64;

    private readonly ReplicaLog _log = replica.Log;
    private IReadOnlyDictionary<Guid, int> _regions = new Dictionary<Guid, int>();

    /// <inheritdoc cref="ReplicaCore.ProgressVersion"/>
    public long Version { get; private set; }

    /// <inheritdoc cref="ReplicaCore.ProgressAt"/>
    public long AdvancedAt { get; set; }

    public void Changed() => Version++;

    public void SetRegions(IReadOnlyDictionary<Guid, int> regions, MemberProgress[] members)
    {
        foreach (int region in regions.Values)
            Invariant.Check(region is >= 0 and < RegionsMax, "regions are numbered from 0 to 63");
        _regions = regions;
        Locate(members);
    }

    public void SetAbsent(MemberProgress member, bool isAbsent)
    {
        if (member.IsAbsent == isAbsent)
            return;
        member.IsAbsent = isAbsent;
        Changed();
    }

    /// <summary>The members or the regions have changed.</summary>
    public void Locate(MemberProgress[] members)
    {
        foreach (MemberProgress member in members)
            member.Region = RegionOf(member.Member.Node);
        Changed();
    }

    /// <summary>The highest LSN up to which records fulfil the policy, or none.</summary>
    public Lsn ReachedBy(WritePolicy policy, ProgressTracker tracker, Lsn noOp) => policy.Kind switch
    {
        CommitPolicy.Local => _log.Flushed,
        CommitPolicy.AckN => DurableWithCopies(policy.Count, tracker, noOp),
        CommitPolicy.All => Lsn.Min(_log.Commit, DurableAtAll(tracker.Members)),
        CommitPolicy.Regions => Lsn.Min(_log.Commit, DurableInRegions(policy.Count, tracker.Members)),
        _ => _log.Commit,
    };

    /// <inheritdoc cref="ReplicaCore.ShortageOf"/>
    public PolicyShortage ShortageOf(WritePolicy policy, MemberProgress[] members)
    {
        int voters = _log.Configuration.Voters.Length;
        int others = voters - (_log.Configuration.IsVoter(replica.Id) ? 1 : 0);
        var configured = new PolicyCopies(voters, others, policy.Kind == CommitPolicy.Regions ? CountRegionsOfVoters() : 0);
        return PolicyShortage.Of(policy, configured, ReachableOf(configured, members));
    }

    private PolicyCopies ReachableOf(PolicyCopies configured, MemberProgress[] members)
    {
        int present = 0;
        int absent = 0;
        ulong regions = 0;
        foreach (MemberProgress member in members)
        {
            if (member is { IsVoter: true, IsAbsent: true })
            {
                absent++;
            }
            else if (member.IsVoter)
            {
                present++;
                regions |= BitOf(member.Region);
            }
        }

        if (absent == 0)
            return configured;
        if (_log.Configuration.IsVoter(replica.Id))
            regions |= BitOf(RegionOf(replica.Id));
        return new PolicyCopies(configured.Voters - absent, present, BitOperations.PopCount(regions));
    }

    /// <summary>
    /// While a configuration is uncommitted, the old voters can elect a leader without any of the counted copies. So ack-n also waits for
    /// the commit. The same holds until the no-op is committed, because an earlier leader may hold such a configuration.
    /// </summary>
    private Lsn DurableWithCopies(int count, ProgressTracker tracker, Lsn noOp)
    {
        Lsn copied = Lsn.Min(_log.Flushed, tracker.DurableAtOthers(count));
        return _log.IsConfigurationCommitted && _log.Commit >= noOp ? copied : Lsn.Min(copied, _log.Commit);
    }

    private Lsn DurableAtAll(MemberProgress[] members)
    {
        Lsn lowest = replica.IsVoter ? _log.Flushed : _log.Last;
        foreach (MemberProgress member in members)
        {
            if (member.IsVoter)
                lowest = Lsn.Min(lowest, member.Durable);
        }

        return lowest;
    }

    /// <summary>The LSN that is durable at a voter in each of <paramref name="count"/> regions.</summary>
    private Lsn DurableInRegions(int count, MemberProgress[] members)
    {
        Span<long> best = stackalloc long[RegionsMax];
        best.Clear();
        int own = RegionOf(replica.Id);
        if (own >= 0 && replica.IsVoter)
            best[own] = _log.Flushed.Value;
        foreach (MemberProgress member in members)
        {
            if (member is { IsVoter: true, Region: >= 0 })
                best[member.Region] = Math.Max(best[member.Region], member.Durable.Value);
        }

        best.Sort();
        return count == 0 ? _log.Last : count <= RegionsMax ? new Lsn(best[^count]) : Lsn.None;
    }

    private int CountRegionsOfVoters()
    {
        ulong regions = 0;
        foreach (Member voter in _log.Configuration.Voters)
            regions |= BitOf(RegionOf(voter.Node));
        return BitOperations.PopCount(regions);
    }

    private int RegionOf(Guid node) => _regions.GetValueOrDefault(node, -1);

    private static ulong BitOf(int region) => region < 0 ? 0 : 1UL << region;
}
