using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Placement;

/// <summary>A shard during planning. Nodes are numbered in id order.</summary>
internal sealed class DraftShard
{
    public required int Shard { get; init; }

    /// <summary>The preferred leader comes first.</summary>
    public required List<int> Desired { get; init; }

    public required List<int> Voters { get; init; }

    public required int Leader { get; init; }

    public required bool IsSettled { get; init; }

    public required long KeyBytes { get; init; }

    public RelocationReason? Reason { get; set; }

    /// <summary>This plan relocates one of its replicas.</summary>
    public bool IsRelocating { get; set; }

    /// <summary>Whether it counts for the balance of the nodes. The meta shard and outgoing shards do not.</summary>
    public required bool IsLoad { get; init; }

    public bool HasLeader => Leader >= 0;

    /// <summary>PlacementPlanner.P1, PlacementPlanner.P4.</summary>
    public bool MayRelocate => IsSettled && HasLeader && !IsRelocating;
}

/// <summary>The working state of a plan: each node's planned load and relocations in progress.</summary>
internal sealed class PlacementDraft
{
    private readonly Guid[] _ids;
    private readonly int[] _regions;
    private readonly int[] _open;
    private readonly long[] _spareBytes;
    private readonly int _nodes;
    private readonly PlannerInput _input;

    public PlacementDraft(PlannerInput input)
    {
        _input = input;
        var nodes = input.Nodes.ToDictionary(n => n.Id);
        // A node that is no longer in the topology is treated as draining.
        foreach (var id in input.Shards.SelectMany(s => s.Desired.Concat(s.Voters).Concat(s.Learners)))
            if (!nodes.ContainsKey(id)) nodes.Add(id, new PlannedNode(id, "", NodeAvailability.Draining));
        var ordered = nodes.Values.OrderBy(n => n.Id).ToArray();
        _ids = [.. ordered.Select(n => n.Id)];
        Standings = [.. ordered.Select(n => n.Standing)];
        string[] regions = [.. ordered.Select(n => n.Region).Distinct().Order(StringComparer.Ordinal)];
        _regions = [.. ordered.Select(n => Array.IndexOf(regions, n.Region))];
        _nodes = ordered.Count(n => n.Standing is NodeAvailability.Serving or NodeAvailability.Away);
        Loads = new int[_ids.Length];
        Leads = new int[_ids.Length];
        _open = new int[_ids.Length];
        _spareBytes = [.. ordered.Select(n => n.SpareKeyBytes ?? long.MaxValue)];
        Shards = [.. input.Shards.OrderBy(s => s.Shard).Select(Take)];
    }

    public NodeAvailability[] Standings { get; }

    /// <summary>Replicas of data shards per node, as planned.</summary>
    public int[] Loads { get; }

    /// <summary>Data shards that each node is to lead.</summary>
    public int[] Leads { get; }

    public DraftShard[] Shards { get; }

    /// <summary>The desired replica count. A lost node counts only for the shards it holds, because it may return.</summary>
    public int WishOf(DraftShard shard)
    {
        int nodes = _nodes + shard.Desired.Count(n => Standings[n] == NodeAvailability.Gone);

        // The meta shard grows to odd numbers, but no drain leaves it with fewer copies than the data has (M6).
        const int MetaMax = 5;
        int kept = Math.Min(Standings.Contains(NodeAvailability.Draining) ? MetaMax : shard.Desired.Count,
            Math.Min(_input.Replicas, nodes));
        return Math.Max(kept, PlacementPlanner.ReplicasOf(shard.Shard, _input.Replicas, nodes));
    }

    public int LiveVoters(DraftShard shard) =>
        shard.Voters.Count(n => Standings[n] is NodeAvailability.Serving or NodeAvailability.Draining);

    /// <summary>PlacementPlanner.P2: both the receiver and the leader, which sends the snapshot, are below their limit.</summary>
    public bool HasRoom(DraftShard shard, int to) => _open[to] < _input.MovesPerNode && _open[shard.Leader] < _input.MovesPerNode;

    /// <summary>PlacementPlanner.P5. The replicas that are on their way to the node count in full.</summary>
    public bool Fits(DraftShard shard, int to) => shard.KeyBytes == 0 || shard.KeyBytes <= _spareBytes[to];

    /// <summary>
    /// The change in the sum of squares per region if <paramref name="to"/> replaces <paramref name="from"/> (-1: no node).
    /// </summary>
    public int SpreadChange(DraftShard shard, int from, int to)
    {
        int there = 0;
        int here = 0;
        foreach (int node in shard.Desired)
        {
            if (_regions[node] == _regions[to]) there++;
            if (from >= 0 && _regions[node] == _regions[from]) here++;
        }

        if (from < 0) return 2 * there + 1;
        return _regions[from] == _regions[to] ? 0 : 2 * there + 1 - (2 * here - 1);
    }

    /// <summary>The best node for a new replica: by memory, then least used region, then lowest load. -1 if there is none.</summary>
    public int BestNewcomer(DraftShard shard, int leaving)
    {
        int best = -1;
        (bool IsTooSmall, int Spread, int Load) rank = default;
        for (int node = 0; node < _ids.Length; node++)
        {
            if (Standings[node] != NodeAvailability.Serving || shard.Desired.Contains(node)) continue;
            var own = (!Fits(shard, node), SpreadChange(shard, leaving, node), Loads[node]);
            if (best < 0 || own.CompareTo(rank) < 0) (best, rank) = (node, own);
        }

        return best;
    }

    /// <summary>
    /// Surplus replicas are removed lowest rank first: dead nodes, then those that share a region, then the fullest. The leader is last.
    /// </summary>
    public (int Live, int Alone, int Load, int Leads) KeepRank(DraftShard shard, int node) => (
        Standings[node] is NodeAvailability.Serving ? 1 : 0,
        -shard.Desired.Count(other => _regions[other] == _regions[node]),
        -Loads[node],
        shard.Desired[0] == node ? 1 : 0);

    public void Prefer(DraftShard shard, int node)
    {
        if (shard.IsLoad) (Leads[shard.Desired[0]], Leads[node]) = (Leads[shard.Desired[0]] - 1, Leads[node] + 1);
        shard.Desired.Remove(node);
        shard.Desired.Insert(0, node);
        shard.Reason ??= RelocationReason.Leader;
    }

    public bool TryExchange(DraftShard shard, int from, int to, RelocationReason reason)
    {
        if (!HasRoom(shard, to)) return false;
        Remove(shard, from);
        Add(shard, to, reason);
        return true;
    }

    public void TryAdd(DraftShard shard, int node)
    {
        if (HasRoom(shard, node)) Add(shard, node, RelocationReason.Grow);
    }

    public void Drop(DraftShard shard, int node, RelocationReason reason)
    {
        Remove(shard, node);
        (shard.Reason, shard.IsRelocating) = (reason, true);
    }

    public ImmutableArray<Relocation> Relocations() =>
    [
        .. Shards.Where(s => s.Reason is not null).OrderBy(s => s.Reason).ThenBy(s => s.Shard)
            .Select(s => new Relocation(s.Shard, [.. s.Desired.Select(n => _ids[n])], s.Reason!.Value)),
    ];

    private void Add(DraftShard shard, int node, RelocationReason reason)
    {
        shard.Desired.Add(node);
        if (shard.IsLoad) Loads[node]++;
        if (shard.IsLoad && shard.Desired.Count == 1) Leads[node]++;
        Open(shard, node);
        (shard.Reason, shard.IsRelocating) = (reason, true);
    }

    private void Remove(DraftShard shard, int node)
    {
        bool led = shard.Desired[0] == node;
        shard.Desired.Remove(node);
        if (!shard.IsLoad) return;
        Loads[node]--;
        if (!led) return;
        Leads[node]--;
        if (shard.Desired.Count > 0) Leads[shard.Desired[0]]++;
    }

    private void Open(DraftShard shard, int to)
    {
        _open[to]++;
        _spareBytes[to] -= shard.KeyBytes;
        if (shard.HasLeader && shard.Leader != to) _open[shard.Leader]++;
    }

    private DraftShard Take(PlannedShard shard)
    {
        var taken = new DraftShard
        {
            Shard = shard.Shard,
            Desired = [.. shard.Desired.Select(IndexOf)],
            Voters = [.. shard.Voters.Select(IndexOf)],
            Leader = shard.Leader is { } leader ? Array.BinarySearch(_ids, leader) : -1,
            IsSettled = shard.IsSettled,
            KeyBytes = shard.KeyBytes,
            IsLoad = shard.Shard != ShardId.Meta && !shard.IsOutgoing,
        };
        if (taken.IsLoad)
        {
            foreach (int node in taken.Desired) Loads[node]++;
            if (taken.Desired.Count > 0) Leads[taken.Desired[0]]++;
        }

        // Count the relocations already in progress.
        if (taken.HasLeader)
            foreach (int node in taken.Desired)
                if (!taken.Voters.Contains(node)) Open(taken, node);
        return taken;
    }

    private int IndexOf(Guid id) => Array.BinarySearch(_ids, id);
}
