using System.Net;
using Cluster.Buckets.Commands;

namespace Cluster.Buckets.Tests.Client;

public class BucketClientTests : BucketTest
{
    [Fact]
    public async Task A_command_that_an_older_node_lacks_does_not_read_as_an_empty_bucket()
    {
        using NotFound noBucket = new("the cluster has no bucket b"), noRoute = new("no such route");
        await using var missing = BucketClient.Connect("127.0.0.1:1", "b", new() { Handler = noBucket });
        await using var older = BucketClient.Connect("127.0.0.1:1", "b", new() { Handler = noRoute });
        Assert.Empty(await missing.DistinctAsync("n"));
        await Assert.ThrowsAsync<BucketException>(() => older.DistinctAsync("n"));
    }

    [Fact]
    public void A_transaction_that_returns_too_much_is_refused_and_changes_nothing()
    {
        var bucket = Open();
        bucket.Insert(Doc(0, 1 << 20));
        var step = JsonInput.ParseDocument("""{"command": "find-and-modify", "filter": {}, "update": {"$inc": {"n": 1}}}""");
        Run(31);
        Fails(BucketError.InvalidInput, () => Run(33));
        Assert.Equal(31, bucket.Get(0)!["n"].AsInt32);

        void Run(int steps) =>
            bucket.Write(BucketCommands.ParseWrite("transaction", new("commands", new BsonArray(Enumerable.Repeat(step, steps)))));
    }

    private sealed class NotFound(string message) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound)
            {
                Content = new StringContent($$"""{"error":"{{message}}","code":"NotFound"}""" + "\n"),
            });
    }
}
