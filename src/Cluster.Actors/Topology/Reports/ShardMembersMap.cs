using System.Collections.Immutable;

namespace Cluster.Actors.Topology;

/// <summary>A shard's members as reported by its latest known leader.</summary>
/// <param name="Leader">Null if it stepped down and no successor has reported.</param>
public sealed record ShardMembers(long Term, Guid? Leader, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners)
{
    public static readonly ShardMembers Unknown = new(0, null, [], []);
}

/// <summary>
/// The nodes' reports on the shards they lead, and when each last reported. The topology actor writes it, and any thread reads. It lasts as
/// long as the process.
/// </summary>
public sealed class ShardMembersMap
{
    private readonly Dictionary<Guid, Heard> _nodes = [];
    private volatile ShardMembers[] _shards = [];

    private readonly record struct Heard(long ProcessId, long Version, long At, long Epoch, NodeLevels Levels, bool Missed);

    /// <summary>Incremented whenever a shard changes. Only the writer may read it.</summary>
    internal long Version { get; private set; }

    /// <summary>Any thread.</summary>
    public ShardMembers this[int shard] => shard + 1 < _shards.Length ? Volatile.Read(ref _shards[shard + 1]) : ShardMembers.Unknown;

    internal void SetCount(int dataShards)
    {
        if (_shards.Length == dataShards + 1) return;
        var shards = new ShardMembers[dataShards + 1];
        Array.Fill(shards, ShardMembers.Unknown);
        _shards = shards;
    }

    /// <summary>Monotonic µs; null: never.</summary>
    internal long? HeardAt(Guid node) => _nodes.TryGetValue(node, out var heard) ? heard.At : null;

    internal long VersionOf(Guid node) => _nodes.GetValueOrDefault(node).Version;

    /// <summary>The node has that topology or a newer one, and none of its reports is missing here.</summary>
    internal bool IsCurrent(Guid node, long epoch) => _nodes.TryGetValue(node, out var heard) && !heard.Missed && heard.Epoch >= epoch;

    /// <summary>Null if the node has never reported.</summary>
    internal NodeLevels? LevelsOf(Guid node) => _nodes.TryGetValue(node, out var heard) ? heard.Levels : null;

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
            if (led.Shard + 1 < 0 || led.Shard + 1 >= _shards.Length) continue;
            var before = this[led.Shard];
            if (led.Leads && led.Term >= before.Term)
                Set(led.Shard, new ShardMembers(led.Term, report.Node, led.Voters, led.Learners), changed);
            else if (!led.Leads && before.Leader == report.Node) Set(led.Shard, before with { Leader = null }, changed);
        }

        return true;
    }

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
