using System.Numerics;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Checks what no single replica can see:
/// <list type="bullet">
/// <item>a term has one leader, and that leader has every committed record;</item>
/// <item>all replicas commit the same records, and each is durable on a majority;</item>
/// <item>an acknowledged write meets its policy, without the readers;</item>
/// <item>a reader gets a vote only by a change of its role, a roll call or an unsafe recovery;</item>
/// <item>timestamps go back only at a clock record.</item>
/// </list>
/// </summary>
internal sealed class ShardChecker(SimulatedWorld world, ShardGroup shard)
{
    private readonly Dictionary<Term, (int Node, long ElectedAt)> _leaders = [];

    /// <summary>By LSN: the term of the leader that committed the record.</summary>
    private readonly List<Term> _committedIn = [Term.None];

    private readonly EvictionChecker _evictions = new(world);
    private readonly PageChecker _pages = new(world);
    private readonly FieldChecker _fields = new(world);
    private readonly WriteChecker _writes = new(world, shard.Id < world.DataShards ? 0 : (shard.Id + 1L) << WatchToken.TagShift);

    public EvictionChecker Evictions => _evictions;

    public RecordPath Committed { get; } = new(shard.Records.Root);

    public RestChecker Rests => field ??= new RestChecker(world, Committed, _leaders);

    public ReadChecker Reads => field ??= new ReadChecker(world, shard, _leaders);

    public RoundChecker Rounds => field ??= new RoundChecker(world);

    public SessionChecker Sessions { get; } = new(world);

    public int Elections => _leaders.Count;

    /// <summary>After an unsafe recovery, the committed records that the survivor has remain committed.</summary>
    public void Inherit(ShardChecker before, SeenRecord survivorsLast)
    {
        while (!before.Committed.Contains(survivorsLast))
            survivorsLast = survivorsLast.Previous;
        Committed.MoveTo(survivorsLast);
        for (var lsn = Lsn.First; lsn <= survivorsLast.Lsn; lsn = lsn.Next)
        {
            _committedIn.Add(before._committedIn[(int)lsn.Value]);
            Sessions.Committed(Committed[lsn]);
            _pages.Committed(Committed[lsn]);
            _fields.Committed(Committed[lsn], isInherited: true);
            _evictions.Apply(Committed[lsn]);
            shard.Slots.Apply(Committed[lsn]);
        }
    }

    public void Elected(SimulatedReplica replica, Term term)
    {
        world.Coverage.Elections++;
        world.Coverage.ElectionsApart += replica.Node.IsCurrent ? 0 : 1;
        if (!_leaders.TryAdd(term, (replica.Node.Index, world.Loop.Now)))
            world.Fail($"{replica}: leads term {term}, which node {_leaders[term].Node} has led");
        Reads.Elected(term);

        if (_leaders.TryGetValue(new Term(term.Value - 25), out var earlier) && world.Loop.Now - earlier.ElectedAt < 1_000_000)
            world.Fail($"{replica}: leadership circles, with 25 elections in one second");

        // A late winner of an old term may lack what a newer term has committed. It will never commit anything.
        var needed = Committed.Last;
        while (_committedIn[(int)needed.Lsn.Value] >= term)
            needed = needed.Previous;
        if (!replica.Checker.Log.Contains(needed))
            world.Fail($"{replica}: leads term {term} without the committed record {needed.Lsn}");
    }

    public void Commits(SimulatedReplica replica, SeenRecord record)
    {
        if (Committed.Contains(record))
            return;
        if (record.Previous != Committed.Last)
            world.Fail($"{replica}: commits {record.Lsn}, where another record is committed");
        var configuration = replica.Core!.Configuration;
        int durable = 0;
        foreach (var voter in configuration.Voters)
            durable += shard.Replicas[SimulatedWorld.IndexOf(voter.Node)].Holds(record, voter.Incarnation) ? 1 : 0;
        if (durable < configuration.Majority)
            world.Fail($"{replica}: commits {record.Lsn}, which is durable on {durable} of {configuration.Voters.Length} voters");
        if (record.Timestamp < record.Previous.Timestamp && record.Kind != RecordKind.Clock)
            world.Fail($"{replica}: the timestamp goes back at record {record.Lsn}");

        if (record.Kind == RecordKind.Configuration)
            CheckReaders(replica, record.Previous.Configuration, record.Configuration);

        record.CommittedAt = world.Loop.Now;
        Committed.MoveTo(record);
        _committedIn.Add(replica.Core.Term);
        Sessions.Committed(record);
        record.IsEviction = _evictions.Check(record);
        _evictions.Apply(record);
        world.Moves?.Checker.Committed(shard, record);
        _writes.Committed(record);
        Rests.Committed(record);
        _fields.Committed(record);
        _pages.Committed(record);
        if (shard.Index < world.DataShards)
            world.Databases.Committed(shard, record);
        shard.Slots.Committed(replica, record);
        if (record.Kind == RecordKind.Topology)
            replica.Node.Placement!.Committed(record.Payload);
        world.Coverage.RecordsCommitted++;
        world.Coverage.ConfigurationsCommitted += record.Kind == RecordKind.Configuration ? 1 : 0;
        world.Coverage.ClockRecords += record.Kind == RecordKind.Clock ? 1 : 0;
        world.Coverage.CommitsApart += replica.Node.IsCurrent ? 0 : 1;
    }

    /// <summary>R7: a command that has found a key is answered only if the key had a committed value after its arrival.</summary>
    public void FoundKey(SimulatedReplica replica, int key, long arrivedAt)
    {
        for (var record = Committed.Last; !record.Lsn.IsNone; record = record.Previous)
        {
            if (record.ChangeOf(key) is not { } change)
                continue;
            if (change.Value is not null)
                return;
            if (record.CommittedAt < arrivedAt)
                break;
        }

        world.Fail($"{replica}: replies that key {key} exists before that is committed");
    }

    /// <summary>R10.</summary>
    public void Acknowledged(SimulatedReplica replica, SeenRecord record, WritePolicy policy)
    {
        if (policy.WaitsForCommit && !Committed.Contains(record))
            world.Fail($"{replica}: acknowledges record {record.Lsn} under {policy}, but it is not committed");

        // Under a weak policy a holder may have truncated the record while its acknowledgement was in transit.
        var configuration = replica.Checker.Log.Last.Configuration;
        bool mayBeTruncated = MayLose(policy, Math.Max(configuration.Voters.Length, shard.CommittedConfiguration.Voters.Length));
        int others = 0, voters = 0;
        uint regions = 0;
        foreach (var node in world.Nodes)
        {
            if (configuration.IsReader(node.Id) && record.Configuration.IsReader(node.Id) && world.Coverage.RolesChanged == 0)
                continue;
            if (mayBeTruncated ? (record.EverDurableOn & (1 << node.Index)) == 0 : !shard.Replicas[node.Index].Holds(record))
                continue;
            regions |= 1U << SimulatedWorld.RegionOf(node.Index);
            others += node != replica.Node ? 1 : 0;
            voters += configuration.IsVoter(node.Id) && record.Configuration.IsVoter(node.Id) ? 1 : 0;
        }

        bool own = replica.Checker.Holds(record);
        bool isMet = policy.Kind switch
        {
            CommitPolicy.Local => own,
            CommitPolicy.AckN => own && others >= policy.Count,
            // A learner may be promoted after the policy was met, while the reply still waits for a read in its batch.
            CommitPolicy.All => voters == configuration.Voters.Count(voter => record.Configuration.IsVoter(voter.Node)),
            CommitPolicy.Regions => BitOperations.PopCount(regions) >= policy.Count,
            _ => true,
        };
        if (!isMet)
            world.Fail(
                $"{replica}: acknowledges record {record.Lsn} under {policy} with {(own ? "its" : "no")} own copy and {others} more");
        world.Coverage.Count(policy);
    }

    /// <summary>Whether a majority of that many voters can exist without any of the copies that the policy waits for.</summary>
    public static bool MayLose(WritePolicy policy, int voters) => !policy.WaitsForCommit && voters - (policy.Count + 1) > voters / 2;

    /// <summary>R20.</summary>
    private void CheckReaders(SimulatedReplica replica, Configuration before, Configuration after)
    {
        world.Coverage.VotersMadeReaders += before.Voters.Count(voter => after.IsReader(voter.Node));
        if (world.Coverage.RolesChanged > 0 || shard.Records.FewestVoters == 1)
            return;
        if (world.FirstReaders.Any(reader => after.IsVoter(reader) || after.IsPromoting(reader)))
            world.Fail($"{replica}: commits a configuration in which a reader is to vote");
    }
}
