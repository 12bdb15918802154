using Cluster.Platform.Memory;
using Cluster.Shards.Status;

namespace Cluster.Actors.Topology;

/// <summary>
/// Tells each shard what its other replicas have memory for. A node will need for a shard's keys what this one needs now, so its limit
/// holds also while it lags or is down. It also passes on what eviction needs to know of other nodes (C61).
/// </summary>
internal static class PeerMemory
{
    public static void Publish(NodeContext context, TopologyContent content, long now)
    {
        if (context.Shards is not { } shards) return;
        var tightest = new ReplicaMemory?[content.ShardCount];
        var nodes = new List<KeyMemory>();
        long ownBytes = MemoryBudget.OfProcess.KeyBytes, workBytes = long.MaxValue;
        foreach (var node in content.Nodes)
        {
            if (IsReader(node.Id) || context.Members.LastReportOf(node.Id)?.Memory is not { } report) continue;
            workBytes = Math.Min(workBytes, report.WorkBytes / content.Nodes.Length);
            bool[] holds = [.. Enumerable.Range(0, tightest.Length).Select(shard => Holds(node.Id, shard))];
            nodes.Add(new KeyMemory(report.KeyBytesMax, shard => shard < holds.Length && holds[shard]));
            long room = report.KeyBytesMax;
            for (int shard = 0; shard < tightest.Length; shard++)
                if (holds[shard]) room -= shards.StoreOf(shard)?.KeyBytes ?? 0;
            // It may have further shards. What it said before it went down would not show later deletes.
            if (context.Members.IsHere(node.Id, now)) room = Math.Min(room, report.KeyRoom);
            long grace = ReplicaMemory.GraceOf(report.CommandBytesMax);
            var limit = new ReplicaMemory(node.Name, ownBytes + room, grace, report.CommandBytesMax);
            for (int shard = 0; shard < tightest.Length; shard++)
                if (holds[shard]) tightest[shard] = Tighter(limit, tightest[shard] ?? limit);
        }

        for (int shard = 0; shard < tightest.Length; shard++)
        {
            shards.Directory[shard].OtherReplicas = tightest[shard];
            if (!content.Map.Runs(shard)) shards.Directory[shard].ReportedSize = default;
            else if (context.Members[shard].Leader is { } leader && context.Members.LastReportOf(leader)?.Memory is { } report)
            {
                var cell = shards.Directory[shard];
                cell.ReportedSize = report.SizeOf(shard);
                cell.IsSizeReported = true;
                if (cell.State != ShardState.Leading) cell.Coldness = report.ColdnessOf(shard);
            }
        }

        shards.Directory.Shares.Nodes = [.. nodes];
        MemoryBudget.OfProcess.PeerWorkBytes = workBytes;

        // R20. A node that was a voter until now counts while it still votes.
        bool IsReader(Guid node) =>
            content.IsReader(node) && !content.RunningShards.Any(shard => context.Members[shard].Voters.Contains(node));

        bool Holds(Guid node, int shard) =>
            content.Map.Runs(shard) && (context.Members[shard].Voters.Contains(node) || context.Members[shard].Learners.Contains(node));
    }

    private static ReplicaMemory Tighter(ReplicaMemory one, ReplicaMemory other)
    {
        if (other.KeyBytesMax < one.KeyBytesMax) (one, other) = (other, one);
        return one.RecordBytesMax <= other.RecordBytesMax ? one : one with { RecordBytesMax = other.RecordBytesMax };
    }
}
