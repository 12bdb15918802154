using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Time;
using Cluster.Node.Resp;

namespace Cluster.Node.Http;

/// <summary>This node's active alarms, one line each.</summary>
internal static class NodeAlarms
{
    private const int ShardsListedMax = 8;
    private static readonly TimeSpan CertificateNotice = TimeSpan.FromDays(7);

    public static string[] Of(RespServices resp, NodeHealth health) =>
        [.. OfProcess(health, hasPeers: resp.Topology.Current.Nodes.Length > 1)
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

    private static IEnumerable<string> OfProcess(NodeHealth health, bool hasPeers)
    {
        if (health.NotReadyBecause is { } cause) yield return $"not ready: {cause}";
        if (health.Space?.Shortage is not null) yield return "the disk is nearly full";
        if (health.Clocks is { Verdict: not ClockVerdict.Trusted }) yield return "the wall clock disagrees with the other nodes";
        if (health.Shards is { HasCutLink: true }) yield return "one of its links is cut; its log names the other node";
        if (health.Certificate?.NotAfter.ToUniversalTime() is { } end && end - DateTime.UtcNow < CertificateNotice)
            yield return $"the certificate is not valid after {end:u}";
        if (hasPeers && health.Certificate is { IsUntrusted: true }) yield return "it does not trust the authority of its own certificate";
        foreach (string alarm in health.Sqlite?.Alarms ?? []) yield return alarm;
        foreach (string alarm in health.Buckets is { IsValueCreated: true } buckets ? buckets.Value.Alarms : []) yield return alarm;
    }

    private static List<string> OfData(RespBackend backend, Guid self)
    {
        var cells = Enumerable.Range(0, backend.Directory.Shards).Select(shard => backend.Directory[shard]).ToArray();
        string[] Where(Func<ShardCell, bool> holds, string alarm) =>
            OfShards(alarm, cells.Where(cell => cell.HasLocalReplica && holds(cell)).Select(cell => cell.Shard));

        List<string> alarms =
        [
            .. Where(cell => cell.State == ShardState.Fenced, "the replica has stopped; the node's log says why"),
            .. Where(cell => cell.IsDiverged, "the replica's log differs from its leader's"),
            .. Where(cell => cell.Storage?.Failure is not null, "merging has failed"),
            .. Where(cell => cell.WritesStopped, "writes are stopped until the archive catches up"),
        ];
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
