using System.Collections.Immutable;

namespace Cluster.Shards.Topology.Placement;

/// <summary>
/// Decides which nodes hold which replicas. Pure and deterministic. Run repeatedly while the shards follow (<see cref="PlacementStep"/>),
/// it converges.
/// Invariants:
/// P1 A shard gains, loses or exchanges one replica at a time. Nothing else is planned for it meanwhile, unless the new node is lost.
/// P2 At most MovesPerNode replicas are being copied to or from one node.
/// P3 A replica leaves a serving node only to improve the region spread, to balance the nodes, or because it is surplus. Each such step
/// lowers (sum of squares per region over all shards, sum of squares of replicas per node), so planning terminates.
/// P4 Nothing is planned for a shard without a leader, because only a leader can relocate a replica.
/// P5 A node without memory for a shard's keys gets its replica only if the replica needs a place and no other node has the memory.
/// </summary>
internal static class PlacementPlanner
{
    /// <summary>Returns the relocations, most urgent first. It is empty if nothing can be improved beyond those in progress.</summary>
    public static ImmutableArray<Relocation> Plan(PlannerInput input)
    {
        var draft = new PlacementDraft(input);
        LeaveLostLeaders(draft);
        ReplaceLostNewcomers(draft);
        Empty(draft, NodeAvailability.Gone, RelocationReason.Replace);
        Grow(draft);
        Empty(draft, NodeAvailability.Draining, RelocationReason.Drain);
        Shrink(draft);
        Spread(draft);
        Balance(draft);
        if (input.LeadingShard is { } first) GatherLeaders(draft, first);
        else LeaderBalance.Run(draft);
        return draft.Relocations();
    }

    /// <summary>A shard's target replica count. The meta shard has 1, 3 or 5.</summary>
    public static int ReplicasOf(int shard, int wish, int nodes)
    {
        if (shard == ShardId.Meta) return nodes >= 5 ? 5 : nodes >= 3 ? 3 : 1;
        return Math.Max(1, Math.Min(wish, nodes));
    }

    /// <summary>Moves leaders first and all at once, because that copies no data and does not disturb clients.</summary>
    private static void LeaveLostLeaders(PlacementDraft draft)
    {
        foreach (var shard in draft.Shards)
        {
            if (!shard.HasLeader || shard.Desired.Count < 2
                || draft.Standings[shard.Desired[0]] is not (NodeAvailability.Draining or NodeAvailability.Gone))
                continue;
            int best = -1;
            foreach (int node in shard.Desired)
                if (draft.Standings[node] == NodeAvailability.Serving && shard.Voters.Contains(node)
                    && (best < 0 || draft.Leads[node] < draft.Leads[best]))
                    best = node;
            if (best >= 0) draft.Prefer(shard, best);
        }
    }

    /// <summary>They follow the first shard's actual leader, which has the clients, also after a failover or a transfer by hand.</summary>
    private static void GatherLeaders(PlacementDraft draft, int first)
    {
        int leader = Array.Find(draft.Shards, shard => shard.Shard == first)?.Leader ?? -1;
        if (leader < 0 || draft.Standings[leader] != NodeAvailability.Serving) return;
        foreach (var shard in draft.Shards)
            if (shard.Shard != first && shard.IsLoad && shard.MayRelocate && shard.Desired.IndexOf(leader) > 0) draft.Prefer(shard, leader);
    }

    /// <summary>P1's exception.</summary>
    private static void ReplaceLostNewcomers(PlacementDraft draft)
    {
        foreach (var shard in draft.Shards)
        {
            if (shard.IsSettled || !shard.HasLeader) continue;
            foreach (int node in shard.Desired)
            {
                if (shard.Voters.Contains(node) || draft.Standings[node] is not (NodeAvailability.Draining or NodeAvailability.Gone))
                    continue;
                if (draft.BestNewcomer(shard, node) is var other and >= 0) draft.TryExchange(shard, node, other, RelocationReason.Replace);
                else if (shard.Desired.Count > 1) draft.Drop(shard, node, RelocationReason.Replace);
                break;
            }
        }
    }

    /// <summary>Shards with the fewest live replicas first.</summary>
    private static void Empty(PlacementDraft draft, NodeAvailability standing, RelocationReason reason)
    {
        var affected = draft.Shards.Where(s =>
            s.MayRelocate && s.Desired.Exists(n => draft.Standings[n] == standing)).OrderBy(draft.LiveVoters).ThenBy(s => s.Shard);
        foreach (var shard in affected.ToArray())
        {
            int node = shard.Desired.Find(n => draft.Standings[n] == standing);
            if (shard.Desired.Count > draft.WishOf(shard) && standing == NodeAvailability.Draining) draft.Drop(shard, node, reason);
            else if (draft.BestNewcomer(shard, node) is var other and >= 0) draft.TryExchange(shard, node, other, reason);
        }
    }

    private static void Grow(PlacementDraft draft)
    {
        foreach (var shard in draft.Shards)
        {
            if (!shard.MayRelocate || shard.Desired.Count >= draft.WishOf(shard)) continue;
            if (draft.BestNewcomer(shard, leaving: -1) is var node and >= 0) draft.TryAdd(shard, node);
        }
    }

    private static void Shrink(PlacementDraft draft)
    {
        foreach (var shard in draft.Shards)
        {
            if (!shard.MayRelocate || shard.Desired.Count <= draft.WishOf(shard)) continue;
            int worst = -1;
            foreach (int node in shard.Desired)
                if (worst < 0 || draft.KeepRank(shard, node).CompareTo(draft.KeepRank(shard, worst)) < 0) worst = node;
            draft.Drop(shard, worst, RelocationReason.Shrink);
        }
    }

    private static void Spread(PlacementDraft draft)
    {
        foreach (var shard in draft.Shards)
        {
            if (!shard.MayRelocate) continue;
            (int Gain, int Load, int From, int To) best = (0, 0, -1, -1);
            foreach (int from in shard.Desired)
            {
                if (draft.BestNewcomer(shard, from) is not (var to and >= 0) || !draft.Fits(shard, to)) continue;
                int gain = -draft.SpreadChange(shard, from, to);
                if (gain > best.Gain || (gain == best.Gain && gain > 0 && draft.Loads[to] < best.Load))
                    best = (gain, draft.Loads[to], from, to);
            }

            if (best.Gain > 0) draft.TryExchange(shard, best.From, best.To, RelocationReason.Spread);
        }
    }

    /// <summary>
    /// Moves from the fullest node to the emptiest, so nothing moves twice. It plans only a few, since the nodes need time to follow.
    /// </summary>
    private static void Balance(PlacementDraft draft)
    {
        const int AtOnceMax = 16;
        for (int i = 0; i < AtOnceMax; i++)
        {
            (int Difference, DraftShard? Shard, int From, int To) best = (1, null, -1, -1);
            foreach (var shard in draft.Shards)
            {
                if (!shard.IsLoad || !shard.MayRelocate) continue;
                foreach (int from in shard.Desired)
                {
                    if (draft.Standings[from] != NodeAvailability.Serving || draft.Loads[from] <= best.Difference) continue;
                    for (int to = 0; to < draft.Loads.Length; to++)
                    {
                        int difference = draft.Loads[from] - draft.Loads[to];
                        if (difference <= best.Difference || draft.Standings[to] != NodeAvailability.Serving || shard.Desired.Contains(to))
                            continue;
                        if (draft.SpreadChange(shard, from, to) <= 0 && draft.HasRoom(shard, to) && draft.Fits(shard, to))
                            best = (difference, shard, from, to);
                    }
                }
            }

            if (best.Shard is null || !draft.TryExchange(best.Shard, best.From, best.To, RelocationReason.Balance)) return;
        }
    }
}
