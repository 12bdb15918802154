namespace Cluster.Shards.Topology.Placement;

/// <summary>
/// Balances the preferred leaders. The busiest node passes a leadership to a node with at least two fewer, directly or along a chain of
/// nodes that share shards. Each chain lowers the sum of squares, so this terminates. No replica moves.
/// </summary>
internal static class LeaderBalance
{
    public static void Run(PlacementDraft draft)
    {
        bool found = true;
        while (found)
        {
            found = false;
            foreach (int node in Enumerable.Range(0, draft.Leads.Length).OrderByDescending(n => draft.Leads[n]).ThenBy(n => n).ToArray())
            {
                if (draft.Standings[node] != NodeAvailability.Serving || !TryRelieve(draft, node)) continue;
                found = true;
                break;
            }
        }
    }

    private static bool TryRelieve(PlacementDraft draft, int fullest)
    {
        // For each node, the shard and predecessor through which the search reached it.
        var reached = new (DraftShard Shard, int From)?[draft.Leads.Length];
        var next = new Queue<int>([fullest]);
        int least = -1;
        while (next.TryDequeue(out int from))
        {
            foreach (var shard in draft.Shards)
            {
                if (!shard.IsLoad || !shard.MayRelocate || shard.Desired[0] != from) continue;
                foreach (int to in shard.Desired)
                {
                    if (to == fullest || reached[to] is not null || draft.Standings[to] != NodeAvailability.Serving) continue;
                    reached[to] = (shard, from);
                    next.Enqueue(to);
                    if (least < 0 || draft.Leads[to] < draft.Leads[least]) least = to;
                }
            }
        }

        if (least < 0 || draft.Leads[fullest] - draft.Leads[least] < 2) return false;
        for (int node = least; node != fullest;)
        {
            var (shard, from) = reached[node]!.Value;
            draft.Prefer(shard, node);
            node = from;
        }

        return true;
    }
}
