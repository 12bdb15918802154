using System.Collections.Immutable;

namespace Cluster.Actors.Topology;

/// <summary>Who replicates a shard, as its newest known leader has said.</summary>
/// <param name="Leader">Null: it said that it leads no longer, and nobody else has spoken.</param>
public sealed record ShardMembers(long Term, Guid? Leader, ImmutableArray<Guid> Voters, ImmutableArray<Guid> Learners)
{
    public static readonly ShardMembers Unknown = new(0, null, [], []);
}

/// <summary>
/// What the nodes have said about the shards that they lead, and when each was heard last. One writer (the topology actor), any reader; lives as long as the process.
/// </summary>
public sealed class ShardMembersMap
{
    private readonly Dictionary<Guid, Heard> _nodes = [];
    private volatile ShardMembers[] _shards = [];

    private readonly record struct Heard(long ProcessId, long Version, long At, long Epoch, NodeLevels Levels, bool Missed);

    /// <summary>Grows with every shard that is different. Of the writer.</summary>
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

    /// <summary>Null: it was never heard.</summary>
    internal NodeLevels? LevelsOf(Guid node) => _nodes.TryGetValue(node, out var heard) ? heard.Levels : null;

    /// <summary>False if a part was missed: the sender has to say all of it. <paramref name="changed"/>: called for every shard that is different now.</summary>
    internal bool Take(NodeReport report, long now, Action<int, ShardMembers> changed)
    {
        bool known = _nodes.TryGetValue(report.Node, out var heard) && heard.ProcessId == report.ProcessId;
        bool whole = report.After == 0;
        // Late or repeated: a sign of life all the same.
        bool news = whole ? !known || report.Version >= heard.Version : known && report.After == heard.Version;
        bool missed = !whole && (!known || report.Version > heard.Version) && !news;
        _nodes[report.Node] = new Heard(report.ProcessId, news ? report.Version : known ? heard.Version : 0, now, report.Epoch, report.NodeLevels, missed);
        if (!news) return !missed;
        if (whole) ForgetAllBut(report, changed);
        foreach (var led in report.Shards)
        {
            if (led.Shard + 1 < 0 || led.Shard + 1 >= _shards.Length) continue;
            var before = this[led.Shard];
            if (led.Leads && led.Term >= before.Term) Set(led.Shard, new ShardMembers(led.Term, report.Node, led.Voters, led.Learners), changed);
            else if (!led.Leads && before.Leader == report.Node) Set(led.Shard, before with { Leader = null }, changed);
        }

        return true;
    }

    private void ForgetAllBut(NodeReport report, Action<int, ShardMembers> changed)
    {
        var led = report.Shards.Where(s => s.Leads).Select(s => s.Shard).ToHashSet();
        for (int shard = -1; shard + 1 < _shards.Length; shard++)
            if (this[shard] is { } members && members.Leader == report.Node && !led.Contains(shard)) Set(shard, members with { Leader = null }, changed);
    }

    private void Set(int shard, ShardMembers members, Action<int, ShardMembers> changed)
    {
        Version++;
        Volatile.Write(ref _shards[shard + 1], members);
        changed(shard, members);
    }
}
