namespace Cluster.Actors.Shards.Core;

// How far each policy is met (R10). It is computed on demand from this term's acknowledgements. PolicyWaiters asks again when
// ProgressVersion changes.
public sealed partial class ReplicaCore
{
    /// <summary>Further regions are not distinguished.</summary>
    private const int RegionsMax = 64;

    private IReadOnlyDictionary<Guid, int> _regions = new Dictionary<Guid, int>();

    /// <summary>Grows whenever the answer of <see cref="ReachedBy"/> or <see cref="ShortageOf"/> may have changed.</summary>
    public long ProgressVersion { get; private set; }

    /// <summary>Sets each node's region, numbered from 0. An unlisted node has no region.</summary>
    public void RegionsChanged(IReadOnlyDictionary<Guid, int> regions)
    {
        foreach (int region in regions.Values)
            Invariant.Check(region is >= 0 and < RegionsMax, "regions are numbered from 0 to 63");
        _regions = regions;
        foreach (MemberProgress member in _members)
            member.Region = RegionOf(member.Member.Node);
        ProgressVersion++;
    }

    /// <summary>At a leader: the highest LSN up to which records fulfil the policy. None if it does not lead, or nothing does.</summary>
    public Lsn ReachedBy(WritePolicy policy)
    {
        if (!IsLeading)
            return Lsn.None;
        switch (policy.Kind)
        {
            case CommitPolicy.Local:
                return _flushed;
            case CommitPolicy.AckN:
                Lsn others = DurableAtOthers(policy.Count);
                Lsn copies = _settings.Planted == PlantedBug.AckNWithoutOwnFlush ? others : Lsn.Min(_flushed, others);
                // While a configuration is uncommitted, the old voters can elect a leader without any of the counted copies. So ack-n
                // also waits for the commit. The same holds until the no-op is committed, because an earlier leader may hold such a
                // configuration.
                return Configuration.Lsn > _commit || _commit < _noOp ? Lsn.Min(copies, _commit) : copies;
            case CommitPolicy.All:
                return Lsn.Min(_commit, DurableAtAll());
            case CommitPolicy.Regions:
                return Lsn.Min(_commit, DurableInRegions(policy.Count));
            default:
                return _commit;
        }
    }

    /// <summary>Only <see cref="ShortageOf"/> reads it, so it can fail a write but never acknowledge one.</summary>
    internal void SetAbsent(int index, bool isAbsent)
    {
        if (_members[index].IsAbsent == isAbsent)
            return;
        _members[index].IsAbsent = isAbsent;
        ProgressVersion++;
    }

    /// <summary>What the newest configuration, without its absent members, lacks to meet the policy. Check it before appending.</summary>
    public PolicyShortage ShortageOf(WritePolicy policy)
    {
        int available = policy.Kind switch
        {
            CommitPolicy.AckN => Configuration.Voters.Length - (Configuration.IsVoter(_self) ? 1 : 0),
            CommitPolicy.Regions => RegionsOfVoters(),
            _ => int.MaxValue,
        };
        return available >= policy.Count ? OutageOf(policy) : new PolicyShortage(policy.Kind, policy.Count, available);
    }

    private PolicyShortage OutageOf(WritePolicy policy)
    {
        int present = 0, absent = 0, voters = Configuration.Voters.Length;
        ulong regions = 0;
        foreach (MemberProgress member in _members)
        {
            if (member is { IsVoter: true, IsAbsent: true })
                absent++;
            else if (member.IsVoter)
                (present, regions) = (present + 1, member.Region < 0 ? regions : regions | 1UL << member.Region);
        }

        if (absent == 0)
            return PolicyShortage.None;
        if (Configuration.IsVoter(_self) && RegionOf(_self) is >= 0 and var own)
            regions |= 1UL << own;
        return policy.Kind switch
        {
            CommitPolicy.All => PolicyShortage.OfReachable(policy.Kind, voters, voters - absent),
            CommitPolicy.Regions => PolicyShortage.OfReachable(policy.Kind, policy.Count, System.Numerics.BitOperations.PopCount(regions)),
            _ => PolicyShortage.OfReachable(policy.Kind, policy.Count, present),
        };
    }

    /// <summary>The highest LSN that is durable on that many other voters.</summary>
    private Lsn DurableAtOthers(int count)
    {
        Span<long> values = stackalloc long[64];
        int others = 0;
        foreach (MemberProgress member in _members)
        {
            if (member.IsVoter)
                Insert(values, others++, member.Durable.Value);
        }

        return count == 0 ? _last : count <= others ? new Lsn(values[count - 1]) : Lsn.None;
    }

    private Lsn DurableAtAll()
    {
        Lsn lowest = Configuration.IsVoter(_self, _incarnation) ? _flushed : _last;
        foreach (MemberProgress member in _members)
        {
            if (member.IsVoter)
                lowest = Lsn.Min(lowest, member.Durable);
        }

        return lowest;
    }

    /// <summary>The LSN that is durable at a voter in each of <paramref name="count"/> regions.</summary>
    private Lsn DurableInRegions(int count)
    {
        Span<long> best = stackalloc long[RegionsMax];
        best.Clear();
        int own = RegionOf(_self);
        if (own >= 0 && Configuration.IsVoter(_self, _incarnation))
            best[own] = _flushed.Value;
        foreach (MemberProgress member in _members)
        {
            if (member is { IsVoter: true, Region: >= 0 })
                best[member.Region] = Math.Max(best[member.Region], member.Durable.Value);
        }

        best.Sort();
        return count == 0 ? _last : count <= RegionsMax ? new Lsn(best[^count]) : Lsn.None;
    }

    private int RegionsOfVoters()
    {
        ulong seen = 0;
        foreach (Member voter in Configuration.Voters)
        {
            if (RegionOf(voter.Node) is >= 0 and var region)
                seen |= 1UL << region;
        }

        return System.Numerics.BitOperations.PopCount(seen);
    }

    private int RegionOf(Guid node) => _regions.TryGetValue(node, out int region) ? region : -1;

    /// <summary>Descending, by insertion: there are seven voters at most in practice.</summary>
    private static void Insert(Span<long> values, int count, long value)
    {
        int at = count;
        while (at > 0 && values[at - 1] < value)
        {
            values[at] = values[at - 1];
            at--;
        }

        values[at] = value;
    }
}
