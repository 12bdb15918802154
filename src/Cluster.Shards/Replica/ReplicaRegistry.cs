using Cluster.Shards.Status;

namespace Cluster.Shards.Replica;

/// <summary>
/// The last known state of the shard's replicas. Each sends its status on a change and once per second. A leader also learns progress from
/// pulls and acks. It serves operators, log retention and the choice of a transfer's target.
/// </summary>
internal sealed class ReplicaRegistry(int shard, Guid self, IShardPeers peers) : ReplicaPart
{
    /// <summary>Interval of <see cref="Publish"/>.</summary>
    public const long PublishMicros = 250_000;

    /// <summary>An unchanged status is repeated, so that a missing one means an unreachable replica.</summary>
    private const long RepeatMicros = 1_000_000;

    private const long SilenceMicros = 3_500_000;

    private readonly Dictionary<Guid, Heard> _heard = [];
    private readonly Dictionary<Guid, long> _sent = [];
    private readonly HeadHistory _heads = new();
    private Heard _lastSent;

    private static readonly Heard Unheard = new(ShardState.CatchingUp, 0, 0, 0, 0, 0);

    private readonly record struct Heard(
        ShardState State, long Applied, long Durable, long ApplyErrors, long Divergences, long At,
        bool IsDiskFull = false, bool IsClockWrong = false, bool LacksHeadroom = false);

    /// <summary>Monotonic µs of the last <see cref="Publish"/>.</summary>
    public long PublishedAt { get; private set; }

    /// <summary>Part of this replica's status.</summary>
    public bool IsOwnClockWrong { get; set; }

    /// <summary>Part of this replica's status.</summary>
    public bool LacksOwnHeadroom { get; set; }

    /// <summary>A peer may have missed the status. The next <see cref="Publish"/> sends it again.</summary>
    public void ResendStatus() => _lastSent = default;

    public void Receive(Guid node, ReplicaStatusMessage status, long now) =>
        _heard[node] = new Heard(
            status.State, status.Applied, status.Durable, status.ApplyErrors, status.Divergences, now, status.IsDiskFull,
            status.IsClockWrong, status.LacksHeadroom);

    /// <summary>From pulls and acks, which may arrive before any status.</summary>
    public void Progress(Guid node, long applied, long durable, long now) =>
        _heard[node] = _heard.GetValueOrDefault(node, Unheard) with { Applied = applied, Durable = durable, At = now };

    /// <summary>Its node is leaving or has a wrong clock. Writers would wait for a transfer to it in vain.</summary>
    public bool DeclinesLeadership(Guid node) => _heard.GetValueOrDefault(node) is { State: ShardState.Stopping } or { IsClockWrong: true };

    public bool IsClockWrong(Guid node) => _heard.GetValueOrDefault(node).IsClockWrong;

    /// <summary>By its last status.</summary>
    public bool IsDiskFull(Guid node) => _heard.TryGetValue(node, out var heard) && heard.IsDiskFull;

    /// <summary>By their last statuses, every majority includes another voter that lacks headroom.</summary>
    public bool IsMajorityFull(Configuration configuration)
    {
        int full = 0;
        foreach (var voter in configuration.Voters) full += _heard.GetValueOrDefault(voter.Node).LacksHeadroom ? 1 : 0;
        return full > 0 && configuration.Voters.Length - full < configuration.Majority;
    }

    /// <summary>Forgets what an earlier leadership has sent. The history of the log's head stays valid.</summary>
    public override void BeginLeading(Term term, long now) => _sent.Clear();

    /// <summary>Records up to here are on their way to it.</summary>
    public void Sent(Guid node, Lsn through) => _sent[node] = through.Value;

    /// <summary>
    /// The oldest record that another voter or learner may still pull. Applied records are never truncated. While a member is unknown, the
    /// whole log is needed.
    /// </summary>
    public Lsn NeededFrom(Configuration configuration)
    {
        long applied = long.MaxValue - 1;
        foreach (var member in configuration.Voters) applied = Math.Min(applied, AppliedOf(member.Node));
        foreach (var member in configuration.Learners) applied = Math.Min(applied, AppliedOf(member.Node));
        return new Lsn(applied + 1);
    }

    private long AppliedOf(Guid node) => node == self ? long.MaxValue - 1 : _heard.TryGetValue(node, out var heard) ? heard.Applied : 0;

    /// <summary>No status is sent while the shard is parked, so the timeouts restart now.</summary>
    public void Resume(long now)
    {
        _heads.Resume(now);
        foreach (var node in (Guid[])[.. _heard.Keys]) _heard[node] = _heard[node] with { At = now };
    }

    /// <param name="always">Sends the status even if it is unchanged, as before the replica parks.</param>
    public void Publish(ShardCell cell, ReplicaCore core, ShardState ownState, long now, bool always = false)
    {
        PublishedAt = now;
        var own = Own(cell, ownState, now);
        bool send = always || now - _lastSent.At >= RepeatMicros || own with { At = _lastSent.At } != _lastSent;
        if (send) _lastSent = own;
        Report(cell, core, own, send, now);
    }

    /// <summary>Updates only this node's view.</summary>
    public void PublishLocally(ShardCell cell, ReplicaCore core, long now) =>
        Report(cell, core, Own(cell, cell.State, now), send: false, now);

    private Heard Own(ShardCell cell, ShardState state, long now) => new(
        state, cell.CommitLsn, cell.DurableLsn, cell.Counters.ApplyErrors, cell.Counters.Divergences, now, cell.IsDiskFull,
        IsOwnClockWrong, LacksOwnHeadroom);

    private void Report(ShardCell cell, ReplicaCore core, Heard own, bool send, long now)
    {
        bool leads = own.State == ShardState.Leading;
        // A follower estimates the head from the other replicas.
        long head = cell.AppendedLsn;
        _heads.Note(head, now);
        if (!leads) foreach (var heard in _heard.Values) head = Math.Max(head, heard.Durable);

        var configuration = core.Configuration;
        int voters = configuration.Voters.Length;
        var replicas = new ReplicaStatus[voters + configuration.Learners.Length];
        var reports = new ReplicaReport[replicas.Length];
        long safe = long.MaxValue;
        for (int i = 0; i < replicas.Length; i++)
        {
            bool voter = i < voters;
            var member = voter ? configuration.Voters[i] : configuration.Learners[i - voters];
            var node = member.Node;
            if (send && node != self) peers.Send(node, shard, StatusOf(own));
            var role = node == core.Leader ? ShardRole.Leader : voter ? ShardRole.Follower
                : configuration.IsReader(node) ? ShardRole.Reader : ShardRole.Learner;
            var heard = node == self ? own : _heard.GetValueOrDefault(node, Unheard);
            // The last status of an unreachable replica is outdated.
            bool isUnreachable = now - heard.At > SilenceMicros;
            replicas[i] = new ReplicaStatus(node, role, isUnreachable ? ShardState.CatchingUp : heard.State, heard.Applied, heard.Durable);
            reports[i] = new ReplicaReport(
                node, role, replicas[i].State, member.Incarnation, heard.Applied, heard.Durable, leads ? _sent.GetValueOrDefault(node) : 0,
                Math.Max(0, head - heard.Applied), leads ? _heads.LagMicros(heard.Applied, now) : -1,
                heard.At == 0 ? -1 : Math.Max(0, now - heard.At), heard.ApplyErrors, heard.Divergences);
            safe = Math.Min(safe, heard.Applied);
        }

        cell.SetReplicas(replicas);
        cell.Report = new ShardReport(
            leads, cell.AppendedLsn, cell.CommitLsn, safe == long.MaxValue ? 0 : safe, leads ? CommitHolder(core) : null, now, reports)
        {
            Leaving = configuration.Lsn > core.Commit ? LeavingVoters(core) : [],
        };
    }

    private static ReplicaStatusMessage StatusOf(Heard own) =>
        new(own.State, own.Applied, own.Durable, own.ApplyErrors, own.Divergences)
        {
            IsDiskFull = own.IsDiskFull,
            IsClockWrong = own.IsClockWrong,
            LacksHeadroom = own.LacksHeadroom,
        };

    private static Guid[] LeavingVoters(ReplicaCore core) =>
        [.. core.CommittedConfiguration.Voters.Select(voter => voter.Node).Where(node => !core.Configuration.TryFind(node, out _))];

    /// <summary>The voter that the commit waits for: the last of the majority, in descending order of durable LSN.</summary>
    public static Guid? CommitHolder(ReplicaCore core)
    {
        if (core.Commit >= core.Last) return null;
        var voters = new List<(Lsn Durable, Guid Node)>(core.MemberCount + 1);
        foreach (var voter in core.Configuration.Voters)
            if (core.Leader == voter.Node) voters.Add((core.Flushed, voter.Node));
        for (int i = 0; i < core.MemberCount; i++)
            if (core.MemberAt(i) is { IsVoter: true } member) voters.Add((member.Durable, member.Member.Node));
        if (voters.Count < core.Configuration.Majority) return null;
        voters.Sort(static (a, b) => b.Durable.CompareTo(a.Durable));
        return voters[core.Configuration.Majority - 1].Node;
    }
}
