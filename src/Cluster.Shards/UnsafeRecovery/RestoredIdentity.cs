using System.Collections.Immutable;
using System.Globalization;
using Cluster.Archive.Layout;
using Cluster.Archive.Restore;
using Cluster.Shards.Resharding;
using Cluster.Shards.Topology;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage.Log;
using Cluster.Storage.Slots;
using Cluster.Storage.Store;

namespace Cluster.Shards.UnsafeRecovery;

/// <summary>
/// Turns restored shards into a new single-node cluster that is independent of the old one. The node becomes each shard's only voter with
/// an unused incarnation, replication slots are dropped, and the meta shard gets a first topology.
/// The users and settings are kept, so that the data is as well protected as it was.
/// Client sessions are kept: a retried write gets its original reply if it was restored, and is applied otherwise.
/// </summary>
internal sealed class RestoredIdentity(FeatureRange levels) : IRestoredIdentity
{
    private const string ReplicasKey = "cluster.replicas";
    private const int ReplicasDefault = 3;

    private int? _replicas;
    private SharedConfig? _sharedConfig;
    private bool? _isStandalone;

    /// <summary>
    /// The new cluster has no other nodes, so it starts at the highest level. Every level reads what lower ones archived.
    /// </summary>
    private int _level = levels.Highest;

    /// <summary>The last topology of the restored meta shard, before it gets that of the new cluster.</summary>
    internal TopologyContent? Archived { get; private set; }

    /// <summary>Gives the users and settings of the new cluster for those of the old one.</summary>
    internal Func<SharedConfig, SharedConfig> CarryOver { get; init; } = static same => same;

    public long Settle(RestoredCluster cluster, ShardStore shard, Term term, long timestamp)
    {
        if (shard.Log.Shard == ShardId.Meta) SettleTopology(cluster, shard, term, timestamp);
        DropSlots(shard, term, timestamp);
        var newest = shard.LastConfiguration is { } record ? ConfigurationCodec.Read(record.Lsn, record.Payload.Span) : null;
        if (newest?.Voters is [var only] && only.Node == cluster.Node) return only.Incarnation;

        // Without a record the members had their first incarnation.
        long incarnation = Math.Max(newest?.LastIncarnation ?? 0, 1) + 1;
        var alone = new Configuration(Lsn.None, [new Member(cluster.Node, incarnation)], []);
        byte[] payload = new byte[ConfigurationCodec.Size(alone)];
        ConfigurationCodec.Write(alone, payload);
        shard.AppendConfiguration(term, timestamp, payload);
        return incarnation;
    }

    public void Found(RestoredCluster cluster, StorageEnvironment environment, string folder) =>
        new BootstrapFile(environment.Files, folder).Save(BootstrapState.Empty with { Committed = Topology(cluster) });

    /// <summary>The slots' consumers belong to the old cluster. A slot that never advances would retain the whole log.</summary>
    private static void DropSlots(ShardStore shard, Term term, long timestamp)
    {
        SlotOperation[] drops = [.. shard.ReplicationSlots.Newest.Slots.Select(SlotOperation.Drop)];
        if (drops.Length > 0) shard.AppendSlots(term, timestamp, drops);
    }

    private void SettleTopology(RestoredCluster cluster, ShardStore meta, Term term, long timestamp)
    {
        if (meta.LastTopology is { } record)
        {
            var known = TopologyContent.Decode(record.Payload);
            Archived ??= known;
            if (known.FirstShardCount != (cluster.History?.After(0).Count ?? cluster.ShardCount))
            {
                throw new RestoreFolderException(
                    $"the cluster had {known.Placements.Length} shards, and the archive shows only {cluster.ShardCount}: "
                    + $"bring back cluster-*.info and the objects from shard-{cluster.ShardCount} on, then restore to a new folder");
            }

            (_replicas, _sharedConfig, _isStandalone) = (known.Replicas, known.SharedConfig, known.IsStandalone);
            if (levels.RefusalOfOlder("this program", known.RequiredLevel) is { } otherLevel) throw new RestoreFolderException(otherLevel);
            if (known.ClusterId == cluster.Cluster)
            {
                _level = Math.Max(known.Level, levels.Lowest);
                return;
            }

            if (_sharedConfig is not null) _sharedConfig = CarryOver(_sharedConfig);
        }

        meta.AppendTopology(term, timestamp, Topology(cluster).Encode());
    }

    private TopologyContent Topology(RestoredCluster cluster)
    {
        int replicas = _replicas
            ?? (cluster.Settings.TryGetValue(ReplicasKey, out string? text) && int.TryParse(text, NumberStyles.None,
                CultureInfo.InvariantCulture, out int archived) ? archived : ReplicasDefault);
        var self = new NodeEntry(cluster.Node, "restored", NodeEntry.NoAddress, "", "", "");
        var first = TopologyContent.Initial(cluster.Cluster, cluster.ShardCount, replicas, ImmutableArray.Create(self), _level);
        first = first with
        {
            SharedConfig = _sharedConfig, IsStandalone = _isStandalone, RestoredFrom = ArchiveInfo.RestoredFrom(cluster.Settings),
        };
        if (cluster.History is null) return first;

        // The map is the restore's own. The meta shard's log may have been cut on the other side of a move.
        var map = ArchivedMap.MapOf(cluster.History, cluster.ShardCount);
        return first with
        {
            Layout = new ShardLayout(map),
            Placements = [.. first.Placements.Select((nodes, shard) => map.Runs(shard) ? nodes : [])],
        };
    }
}
