using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Host;

public sealed class OpeningReplicaTests : ShardTestKit
{
    [Fact]
    public async Task The_leader_answers_READONLY_reads_while_the_local_replica_opens()
    {
        using var disk = new ManualResetEventSlim();
        using var shards = new TestShards(Sys, 3);
        var late = shards.Nodes[2];
        late.Files.FailingSyncs = path => path.StartsWith(late.ShardFolder, StringComparison.Ordinal) && !disk.Wait(Patience);
        try
        {
            shards.StartAll();
            var client = late.Client();
            await client.SetUntilAcknowledged(0, "a", "1");
            client.ReadOnly = true;
            Assert.Equal("1", await client.Get(0, "a"));
            Assert.Equal(ShardState.Recovering, late.Cell.State);
        }
        finally
        {
            disk.Set();
        }

        await Until(() => late.Cell.Keys == 1);
    }
}
