using Cluster.Actors.Peers;
using Cluster.Server.Resources;
using Cluster.Shards.Batches;
using Cluster.Shards.Clocks;
using Cluster.Shards.Replica;
using Cluster.Shards.Topology;
using Cluster.Storage.Time;
using Cluster.TestSupport;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Cluster.Server.Tests.Hosting;

public class HostedShardsTests
{
    [Fact]
    public void The_shards_of_a_node_share_one_limit_of_reply_memory()
    {
        using var folder = new TemporaryFolder();
        var time = TimeProvider.System;
        var settings = SettingsLoader.Load([], [], folder.Path).Settings;
        using var storage = NodeStorage.Open(settings, NullLoggerFactory.Instance);
        var topology = TopologyContent.Initial(Guid.NewGuid(), 2, 1, [new NodeEntry(storage.State.NodeId, "n", "", "", "", "")]);
        using var shards = new HostedShards(storage, settings, topology.Lineage, 2, new NodeClocks(new HybridClock(time), 1), time)
        {
        };
        var peers = new NodePeers(time, new LinkDirectory());

        Assert.Same(MemoryOf(0), MemoryOf(1));

        ReplyMemory MemoryOf(int shard) => shards.PropsOf(shard, topology, peers).Arguments.OfType<ShardServices>().Single().ReplyMemory;
    }
}
