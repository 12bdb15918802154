using Cluster.Buckets;
using Cluster.Buckets.Tests.Shop;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;
using static Cluster.Scenarios.Buckets.BucketApi;

namespace Cluster.Scenarios.Buckets;

[Trait("Tier", "2")]
public class CollectionScenarios(ITestOutputHelper output)
{
    private static readonly (string Request, int Status, string Reply)[] Exchanges =
    [
        ("GET /old", 200, "'collections':['Note']"),
        ("GET /old/documents", 400, "has collections"),
        ("POST /old/documents?collection=Note {'text':'b'}", 200, "{'ids':[2]}"),
        ("PUT /old/documents/2?collection=Other {'text':'c'}", 200, "{'existed':false}"),
        ("GET /old/documents/2?collection=Note", 200, "{'_id':2,'text':'b'}"),
        ("GET /old/documents/2?collection=Note&versions=true", 200, "{'version':'"),
        ("DELETE /old/documents/2?collection=Note&ifVersion=stale", 409, "Conflict"),
        ("GET /old/changes?collection=Other", 200, "{'sequence':1,'kind':'insert','id':2,"),
        ("GET /old/count?collection=a.b", 400, "a name of up to 64"),
        ("POST /old/drop-collection {'collection':'Other'}", 200, "{'existed':true}"),
        ("GET /old/verify", 200, "'collections':['Note']"),
    ];

    [Fact]
    public async Task Collections_equal_lists_with_LINQ_through_a_failover_and_HTTP_shows_them()
    {
        using var cluster = new ThreeNodes("cluster.balance-leaders-after=0");
        try
        {
            await cluster.StartAsync();
            string nodes = string.Join(',', cluster.All.Select(node => $"127.0.0.1:{node.HttpPort}"));
            var options = new DocumentClientOptions { RetryFor = Poll.Patience };
            await using var store = DocumentStore.Connect(nodes, "shop", options);
            var run = new ShopRun(seed: 3);
            await run.RunAsync(store, 100);
            var leader = await cluster.LeaderOfMostAsync();
            long before = (await store.Collection<Product>().GetChangeCursorAsync()).Sequence;
            var running = run.RunAsync(store, 200);
            await store.Collection<Product>().WatchAsync(before).FirstAsync();
            await leader.KillAsync();
            Assert.False(running.IsCompletedSuccessfully);
            await running;
            await leader.StartAsync();
            await using var returned = DocumentStore.Connect($"127.0.0.1:{leader.HttpPort}", "shop", options);
            await run.RunAsync(returned, 50);
            await LinesAsync(leader, "GET /shop/verify");

            await using var old = BucketClient.Connect(nodes, "old", new() { RetryFor = Poll.Patience });
            await old.InsertAsync("""{"id": 0, "text": "a"}""");
            await using var converted = DocumentStore.Connect(nodes, "old", options);
            await converted.ConvertBucketAsync(_ => typeof(Note));
            Assert.Equal([new Note(1, "a")], await converted.Collection<Note>().ToListAsync());
            foreach (var (request, status, reply) in Exchanges)
            {
                var answer = await SendAsync(leader, request);
                Assert.True(answer.Status == status && answer.Body.Contains(reply.Replace('\'', '"')), $"{request}: {answer}");
            }
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private sealed record Note(int Id, string Text);
}
