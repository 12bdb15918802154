using System.Collections.Immutable;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Shards.Topology.Placement;

/// <summary>
/// Run by the meta shard's leader, every second and after each event of Akka.Cluster. It marks the nodes, runs the planner, and returns a
/// new topology or null. Its own state ends with the leadership; the marks are stored in the topology.
/// </summary>
internal sealed class PlacementSweep(MembershipSettings settings)
{
    /// <summary>The time that nodes get to report after an election.</summary>
    private const long SettleMicros = 3_000_000;

    /// <summary>A node's spare memory is a reason to plan again when it changes by about this much.</summary>
    private const long StepBytes = 8 << 20;

    private readonly long _awayMicros = (long)settings.DownAfter.TotalMicroseconds;
    private readonly long _replaceMicros = (long)settings.ReplaceAfter.TotalMicroseconds;
    private readonly Dictionary<Guid, long> _knownSince = [];
    private readonly Dictionary<Guid, long> _givenUpSince = [];
    private long? _ledSince;

    /// <summary>The last input that needed no relocations. It is not planned again.</summary>
    private (TopologyContent? Content, long Members, string Nodes) _done;

    /// <summary>Outlasts the leadership, because an event comes only once.</summary>
    public PresenceMarks Presence { get; } = new();

    /// <summary>Resets the state when this node does not lead the meta shard.</summary>
    public void Rest()
    {
        _ledSince = null;
        _knownSince.Clear();
        _givenUpSince.Clear();
        _done = default;
    }

    /// <param name="now">Monotonic µs, on the same clock as the reports.</param>
    /// <param name="time">Cluster time, µs.</param>
    public TopologyContent? Next(TopologyContent content, ShardMembersMap members, long now, long time)
    {
        _ledSince ??= now;
        var marked = Presence.Apply(content, node => members.IsHere(node, now), now);
        foreach (var node in content.Nodes) marked = marked.WithMark(MarkOf(marked.MarkOf(node.Id), members, now, time)) ?? marked;
        if (now - _ledSince.Value < SettleMicros) return ReferenceEquals(marked, content) ? null : marked;

        string nodes = string.Join(' ', content.Nodes.Select(node =>
            $"{StandingOf(marked, node.Id, members, now, time)}{members.IsHere(node.Id, now)}{SpareOf(node.Id, members) / StepBytes}"));
        if (ReferenceEquals(marked, _done.Content) && members.Version == _done.Members && nodes == _done.Nodes) return null;
        var input = InputOf(marked, members, now, time);
        var next = Unpin(marked, now, members, time).WithRelocations(PlacementPlanner.Plan(input))
            ?? (input.Shards.All(static shard => shard.IsSettled) ? marked.WithoutPromoted() : null) ?? marked;
        if (!ReferenceEquals(next, content)) return next;
        _done = (content, members.Version, nodes);
        return null;
    }

    private static long? SpareOf(Guid node, ShardMembersMap members) => members.LastReportOf(node)?.Memory?.SpareKeyBytes();

    private NodeMark MarkOf(NodeMark mark, ShardMembersMap members, long now, long time)
    {
        if (mark.Duty == NodeDuty.GivenUp) _givenUpSince.TryAdd(mark.Node, now);
        else _givenUpSince.Remove(mark.Node);
        if (members.IsHere(mark.Node, now))
        {
            // A node can be given up while its last report is still recent. Only a later one shows that it is back.
            bool isBack = _givenUpSince.TryGetValue(mark.Node, out long givenUpAt) && members.HeardAt(mark.Node) > givenUpAt;
            return mark with { AwaySince = 0, Duty = isBack ? NodeDuty.Serving : mark.Duty };
        }

        if (!_knownSince.TryGetValue(mark.Node, out long knownSince)) _knownSince[mark.Node] = knownSince = now;
        long unreachableSince = Math.Max(members.HeardAt(mark.Node) ?? 0, knownSince);
        // A mark from the future was made by a wrong clock, and would never grow old.
        return (mark.AwaySince == 0 || mark.AwaySince > time) && now - unreachableSince >= _awayMicros
            ? mark with { AwaySince = time - (now - unreachableSince) }
            : mark;
    }

    private PlannerInput InputOf(TopologyContent content, ShardMembersMap members, long now, long time)
    {
        var shards = ImmutableArray.CreateBuilder<PlannedShard>(content.Map.Running.Length + 1);
        foreach (int shard in content.RunningShards)
        {
            var known = members[shard];
            // A pinned shard does not move, but counts toward the balance.
            bool mayRelocate = known.Leader is { } leader && members.IsHere(leader, now)
                && !IsHeldByHand(content, shard, members, now, time);
            var learners = content.Unsettled(shard, known.Learners);
            shards.Add(new PlannedShard(shard, content.PlacementOf(shard), known.Voters, learners, mayRelocate ? known.Leader : null)
            {
                IsOutgoing = shard != ShardId.Meta && content.Map[shard].LeftIn > 0,
                KeyBytes = known.Leader is { } reporter ? members.LastReportOf(reporter)?.Memory?.SizeOf(shard).KeyBytes ?? 0 : 0,
            });
        }

        // The planner empties a node that it finds only in the shards, as a voter that has become a reader.
        var voters = content.Nodes.Where(node => !content.IsReader(node.Id));
        var nodes = voters.Select(node => new PlannedNode(node.Id, node.Region, StandingOf(content, node.Id, members, now, time))
        {
            SpareKeyBytes = SpareOf(node.Id, members),
        });
        return new PlannerInput([.. nodes], shards.MoveToImmutable(), content.Replicas, settings.MovesPerNode)
        {
            // Such clients all use one node. It would forward their commands to other leaders, which costs it more than running them.
            LeadingShard = settings.GathersLeaders && settings.IsStandaloneIn(content) && content.HasAllShardsOnAllNodes()
                ? content.Map.Serving[0]
                : null,
        };
    }

    private NodeAvailability StandingOf(TopologyContent content, Guid node, ShardMembersMap members, long now, long time)
    {
        var mark = content.MarkOf(node);
        if (mark.Duty == NodeDuty.Draining || content.IsReader(node)) return NodeAvailability.Draining;
        if (mark.Duty == NodeDuty.GivenUp) return NodeAvailability.Gone;
        if (mark.AwaySince != 0)
            return _replaceMicros > 0 && AwayFor(mark, members, now, time) >= _replaceMicros
                ? NodeAvailability.Gone
                : NodeAvailability.Away;
        if (members.IsHere(node, now)) return NodeAvailability.Serving;
        return content.MetaVoters.Contains(node) || content.Placements.Any(p => p.Contains(node))
            ? NodeAvailability.Away
            : NodeAvailability.Joining;
    }

    /// <summary>The time since the mark, capped by the time since the node's last report in case a wrong clock set the mark.</summary>
    private static long AwayFor(NodeMark mark, ShardMembersMap members, long now, long time) =>
        Math.Min(time - mark.AwaySince, now - members.HeardAt(mark.Node) ?? long.MaxValue);

    /// <summary>Whether the shard is pinned and none of its nodes is draining or lost.</summary>
    private bool IsHeldByHand(TopologyContent content, int shard, ShardMembersMap members, long now, long time) =>
        content.IsPinned(shard) && !content.PlacementOf(shard)
            .Any(node => StandingOf(content, node, members, now, time) is NodeAvailability.Draining or NodeAvailability.Gone);

    /// <summary>Unpins the shards that must leave a node.</summary>
    private TopologyContent Unpin(TopologyContent content, long now, ShardMembersMap members, long time)
    {
        if (content.Life is not { Pinned.Length: > 0 } life) return content;
        return content.WithPinned([.. life.Pinned.Where(shard => IsHeldByHand(content, shard, members, now, time))]) ?? content;
    }
}
