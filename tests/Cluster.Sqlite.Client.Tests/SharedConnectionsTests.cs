using Cluster.Buckets;

namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class SharedConnectionsTests(TestNode node)
{
    [Fact]
    public async Task The_databases_and_buckets_of_a_process_share_their_connections()
    {
        using var relay = new Relay(node.Address);
        for (int tenant = 0; tenant < 8; tenant++)
        {
            await using var db = TestNode.Open($"{node.NewDatabase()};Local Reads=false{relay.Setting}");
            await db.ExecuteAsync("CREATE TABLE t(v)");
            await using (var transaction = await db.BeginTransactionAsync())
            {
                await db.ExecuteAsync("INSERT INTO t VALUES(1)", transaction: transaction);
                await transaction.CommitAsync();
            }

            await using var bucket = BucketClient.Connect(relay.Setting.Split('=')[1], $"shared{tenant}");
            await bucket.InsertAsync("""{"v": 1}""");
        }

        // One for single requests, one lane, and the presence.
        Assert.Equal(3, relay.Connections);
    }
}
