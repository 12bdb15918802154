using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Node.Resp;

namespace Cluster.Node.Http;

/// <summary>This node's active alarms, one line each.</summary>
internal static class NodeAlarms
{
    private const int ShardsListedMax = 8;
    private const string Damaged = "files are damaged and not repaired yet; the node's log names them";

    public static string[] Of(RespServices resp, NodeHealth health) =>
        [.. OfProcess(health)
            .Concat(resp.Backend is { } backend ? OfData(backend, resp.NodeId) : [])
            .Select(alarm => $"{resp.NodeName}: {alarm}")];

    /// <summary>One line for all shards that have the same alarm; none without shards.</summary>
    public static string[] OfShards(string alarm, IEnumerable<int> shards)
    {
        int[] all = [.. shards];
        if (all.Length == 0) return [];
        string more = all.Length > ShardsListedMax ? $" and {all.Length - ShardsListedMax} more" : "";
        return [$"{(all.Length == 1 ? "shard" : "shards")} {string.Join(", ", all.Take(ShardsListedMax))}{more}: {alarm}"];
    }

    private static IEnumerable<string> OfProcess(NodeHealth health)
    {
        if (health.NotReadyBecause is { } cause) yield return $"not ready: {cause}";
        if (health.Shards is { HasCutLink: true }) yield return "one of its links is cut; its log names the other node";
        foreach (string alarm in health.Monitored.SelectMany(part => part.Alarms)) yield return alarm;
    }

    private static List<string> OfData(RespBackend backend, Guid self)
    {
        var cells = backend.Directory.Running.ToArray();
        string[] Where(Func<ShardCell, bool> holds, string alarm) =>
            OfShards(alarm, cells.Where(cell => cell.HasLocalReplica && holds(cell)).Select(cell => cell.Shard));

        List<string> alarms =
        [
            .. Where(cell => cell.State == ShardState.Fenced, "the replica has stopped; the node's log says why"),
            .. Where(cell => cell.IsDiverged, "the replica's log differs from its leader's"),
            .. Where(cell => cell.Storage?.Failure is not null, "merging has failed"),
            .. Where(cell => cell.Damage.Ranges.Count > 0, Damaged),
            .. Where(cell => cell.WritesStopped, "writes are stopped until the archive catches up"),
        ];
        if (backend.Directory[ShardId.Meta].Damage.Ranges.Count > 0) alarms.Add($"the meta shard: {Damaged}");
        var blocked = cells.Append(backend.Directory[ShardId.Meta]).Where(cell => cell is { Obstacle: not null, Leadership.Leader: null });
        alarms.AddRange(blocked.Take(ShardsListedMax).Select(cell => $"shard {ShardId.TextOf(cell.Shard)}: {cell.Obstacle}"));
        if (backend.Archive is { Report.IsWell: false }) alarms.Add("archiving is behind or failing; see `cluster archive status`");
        var slots =
            from cell in cells
            where cell.Leadership.Leader == self
            from standing in cell.Slots.Slots
            where standing.State != SlotState.Reserved
            group cell.Shard by $"replication slot {standing.Slot.Name} is {(standing.State == SlotState.Lost ? "lost" : "near a limit")}";
        alarms.AddRange(slots.SelectMany(shards => OfShards(shards.Key, shards)));
        return alarms;
    }
}
