using System.Net;
using Cluster.Buckets.Client;
using Cluster.Buckets.Commands;
using Cluster.Buckets.Writes;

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
    public async Task A_missing_bucket_is_recognised_by_its_detail_whatever_the_message_says()
    {
        using var reworded = new NotFound("there is nothing", ",\"detail\":\"NoBucket\"");
        await using var missing = BucketClient.Connect("127.0.0.1:1", "b", new() { Handler = reworded });
        Assert.Empty(await missing.DistinctAsync("n"));
    }

    [Theory]
    [InlineData("{command: 'update', filter: {}, update: {$later: {n: 1}}}")]
    [InlineData("{command: 'delete', filter: {n: {$later: 1}}}")]
    [InlineData("{command: 'delete', filter: {}, later: 1}")]
    public void What_a_node_lacks_has_a_detail_on_HTTP_and_the_wording_that_older_clients_test(string step)
    {
        var transaction = BsonDocument.Parse($"{{commands: [{step}]}}");
        var refusal = Fails(BucketError.InvalidInput, () => Open().Write(BucketCommands.ParseWrite("transaction", transaction)));
        Assert.Equal("UnknownName", ErrorReply.ForHttp(refusal)["detail"].AsString);
        Assert.False(ErrorReply.Of(refusal).Contains("detail"));
        Assert.StartsWith("unknown ", refusal.Cause);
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

    [Fact]
    public void An_update_quotes_the_text_that_a_node_of_0_6_0_would_compute()
    {
        var update = BsonDocument.Parse("{a: '$.x', $set: {b: [{c: '$$now'}, '$x'], d: {$plus: ['$.n']}}, $push: {e: '$.x'}}");
        Assert.Equal(
            BsonDocument.Parse(
                "{a: {$literal: '$.x'}, $set: {b: [{c: {$literal: '$$now'}}, '$x'], d: {$plus: ['$.n']}}, $push: {e: '$.x'}}"),
            CommandArguments.Update(new(), update, upsert: false)["update"]);
    }

    [Fact]
    public void A_replace_of_a_client_of_0_6_0_is_served_unless_it_is_typed()
    {
        var bucket = Open();
        Replace("null");
        Assert.Contains("ConvertBucketAsync", Fails(BucketError.InvalidInput, () => Replace("1")).Message);
        Assert.Equal(1, bucket.Count());

        void Replace(string loadedId) => bucket.Write(
            BucketCommands.ParseWrite("replace", BsonDocument.Parse($"{{id: 1, document: {{}}, upsert: true, loadedId: {loadedId}}}")));
    }

    private sealed class NotFound(string message, string moreFields = "") : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult(new HttpResponseMessage(HttpStatusCode.NotFound)
            {
                Content = new StringContent($$"""{"error":"{{message}}","code":"NotFound"{{moreFields}}}""" + "\n"),
            });
    }
}
