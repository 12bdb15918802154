using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Reports;

/// <summary>A shard's members as reported by its latest known leader.</summary>
/// <param name="Leader">Null if it stepped down and no successor has reported.</param>
internal sealed record ShardMembers(long Term, Guid? Leader, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners)
{
    public static readonly ShardMembers Unknown = new(0, null, [], []);
}

/// <summary>
/// The nodes' reports on the shards they lead, and when each last reported. The topology actor writes it, and any thread reads. It lasts as
/// long as the process.
/// </summary>
internal sealed class ShardMembersMap
{
    /// <summary>Nodes report every second. A report is recent for this long.</summary>
    private const long RecentMicros = 2_500_000;

    private readonly Dictionary<Guid, Heard> _nodes = [];
    private readonly ConcurrentDictionary<Guid, Arrival> _arrivals = [];
    private volatile ShardMembers[] _shards = [];

    private readonly record struct Heard(long ProcessId, long Version, long At, long Epoch, NodeLevels Levels, bool Missed);

    private readonly record struct Arrival(NodeReport Report, long At, long? DeafSince);

    /// <summary>Incremented whenever a shard changes. Only the writer may read it.</summary>
    internal long Version { get; private set; }

    internal SettledShards Settled => field ?? Interlocked.CompareExchange(ref field, new SettledShards(this), null) ?? field;

    /// <summary>Any thread.</summary>
    public ShardMembers this[int shard] => shard + 1 < _shards.Length ? Volatile.Read(ref _shards[shard + 1]) : ShardMembers.Unknown;

    internal void SetCount(int dataShards)
    {
        if (_shards.Length <= dataShards)
            _shards = [.. _shards, .. Enumerable.Repeat(ShardMembers.Unknown, dataShards + 1 - _shards.Length)];
    }

    /// <summary>Makes room for the shards of that map, and forgets the members of those that are gone.</summary>
    internal void Follow(ShardMap map)
    {
        SetCount(map.Shards.Length);
        for (int shard = 0; shard < map.Shards.Length; shard++)
            if (!map.Runs(shard)) Volatile.Write(ref _shards[shard + 1], ShardMembers.Unknown);
    }

    /// <summary>Monotonic µs; null: never.</summary>
    internal long? HeardAt(Guid node) => _nodes.TryGetValue(node, out var heard) ? heard.At : null;

    /// <summary>A recent report of that node was taken, so it counts as reachable.</summary>
    internal bool IsHere(Guid node, long now) => now - HeardAt(node) < RecentMicros;

    /// <summary>
    /// The last report of another node if it is recent, even if it was not admitted. Otherwise two nodes that once heard no other would
    /// never hear each other again.
    /// </summary>
    internal NodeReport? RecentReportOf(Guid node, long now) => RecentArrivalOf(node, now)?.Report;

    /// <summary>The last report of another node, however old. Any thread.</summary>
    internal NodeReport? LastReportOf(Guid node) => _arrivals.GetValueOrDefault(node).Report;

    /// <summary>The epoch of another node's last report, if that came since then. Any thread.</summary>
    internal long? EpochOf(Guid node, long since) =>
        _arrivals.TryGetValue(node, out var arrival) && arrival.At >= since ? arrival.Report.Epoch : null;

    internal long VersionOf(Guid node) => _nodes.GetValueOrDefault(node).Version;

    /// <summary>The node has that topology or a newer one, and none of its reports is missing here.</summary>
    internal bool IsCurrent(Guid node, long epoch) => _nodes.TryGetValue(node, out var heard) && !heard.Missed && heard.Epoch >= epoch;

    /// <summary>M17: a majority of its voters has that topology or a newer one, so no leader adds a replica by an older one.</summary>
    internal bool IsKnownIn(int shard, long epoch) =>
        this[shard].Voters is var voters && 2 * voters.Count(voter => _nodes.GetValueOrDefault(voter).Epoch >= epoch) > voters.Length;

    /// <summary>Null if the node has never reported.</summary>
    internal NodeLevels? LevelsOf(Guid node) => _nodes.TryGetValue(node, out var heard) ? heard.Levels : null;

    /// <summary>
    /// Notes the arrival of another node's report. Returns false if that node has heard no other for a while. Such a node serves no better
    /// than a dead one and must count as one, so its report is not for <see cref="Take"/>.
    /// </summary>
    internal bool Admit(NodeReport report, TopologyContent content, long now)
    {
        long? deafSince = report.HearsNoOther(content) ? RecentArrivalOf(report.Node, now)?.DeafSince ?? now : null;
        _arrivals[report.Node] = new Arrival(report, now, deafSince);
        return deafSince is null || now - deafSince < RecentMicros;
    }

    /// <summary>
    /// Applies a report and calls <paramref name="changed"/> for each changed shard. Returns false if a report was missed and a full one is
    /// needed.
    /// </summary>
    internal bool Take(NodeReport report, long now, Action<int, ShardMembers> changed)
    {
        bool known = _nodes.TryGetValue(report.Node, out var heard) && heard.ProcessId == report.ProcessId;
        bool whole = report.After == 0;
        // A late or duplicate report still counts as a heartbeat.
        bool news = whole ? !known || report.Version >= heard.Version : known && report.After == heard.Version;
        bool missed = !whole && (!known || report.Version > heard.Version) && !news;
        _nodes[report.Node] =
            new Heard(report.ProcessId, news ? report.Version : known ? heard.Version : 0, now, report.Epoch, report.NodeLevels, missed);
        if (!news) return !missed;
        if (whole) ForgetAllBut(report, changed);
        foreach (var led in report.Shards)
        {
            if (led.Shard is < -1 or >= ShardMap.NumbersMax) continue;
            // The report on a move's child may overtake the topology, and is not sent again.
            SetCount(led.Shard + 1);
            var before = this[led.Shard];
            if (led.Leads && led.Term >= before.Term)
                Set(led.Shard, new ShardMembers(led.Term, report.Node, led.Voters, led.Learners), changed);
            else if (!led.Leads && before.Leader == report.Node) Set(led.Shard, before with { Leader = null }, changed);
        }

        return true;
    }

    private Arrival? RecentArrivalOf(Guid node, long now) =>
        _arrivals.TryGetValue(node, out var arrival) && now - arrival.At < RecentMicros ? arrival : null;

    private void ForgetAllBut(NodeReport report, Action<int, ShardMembers> changed)
    {
        var led = report.Shards.Where(s => s.Leads).Select(s => s.Shard).ToHashSet();
        for (int shard = -1; shard + 1 < _shards.Length; shard++)
            if (this[shard] is { } members && members.Leader == report.Node && !led.Contains(shard))
                Set(shard, members with { Leader = null }, changed);
    }

    private void Set(int shard, ShardMembers members, Action<int, ShardMembers> changed)
    {
        Version++;
        Volatile.Write(ref _shards[shard + 1], members);
        changed(shard, members);
    }
}
