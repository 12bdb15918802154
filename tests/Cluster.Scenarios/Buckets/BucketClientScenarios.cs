using System.Net;
using System.Net.Sockets;
using Cluster.Buckets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using MongoDB.Bson;
using Xunit;

namespace Cluster.Scenarios.Buckets;

public sealed class BucketClientScenarios(BucketClientScenarios.Server server) : BucketContract, IClassFixture<BucketClientScenarios.Server>
{
    private readonly string _name = $"{Guid.NewGuid()}";

    [Fact]
    public async Task A_write_whose_replies_are_lost_counts_once_and_returns_its_first_reply()
    {
        using var lossy = new LosingHandler(replies: 2);
        await using var bucket = Open(new() { User = "app", Password = "pä:ss", Handler = lossy, RetryFor = Poll.Patience });
        const string Once = """{"_id":1,"n":1}""";
        Assert.Equal(Once, await bucket.FindAndUpdateAsync<string>(BucketQuery.ById(1), Increment, returnNew: true, upsert: true));
        Assert.Equal(Once, await bucket.GetAsync<string>(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_is_not_repeated_after_its_bucket_was_deleted(bool isRecreated)
    {
        using var lossy = new LosingHandler(replies: 1, async () =>
        {
            Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Delete, ""));
            if (isRecreated) Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Post, "/index", """{"fields": "n"}"""));
        });
        await using var bucket = Open(new() { User = "app", Password = "pä:ss", Handler = lossy, RetryFor = Poll.Patience });
        Assert.Equal(BucketError.UnknownOutcome, (await Assert.ThrowsAsync<BucketException>(() => bucket.InsertAsync("{}"))).Error);
        await bucket.InsertAsync("{}");
        Assert.Equal((1, HttpStatusCode.OK), (await bucket.CountAsync(), await SendAsync(HttpMethod.Get, "/verify")));
    }

    [Fact]
    public async Task A_typed_call_of_an_earlier_client_is_refused_and_only_a_restore_records_a_mapping()
    {
        await using var bucket = Open();
        const string Nothing = """{"commands": []}""", Deletion = """{"commands": [{"command": "delete", "filter": {}}]}""";
        await bucket.EnsureIndexAsync("n");
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Post, $"/transaction?requestId={Guid.CreateVersion7()}", Nothing, "1"));
        await bucket.InsertAsync("""{"a": [{"x": 1}, {}]}""");
        Assert.Equal(0, await bucket.CountAsync("""{"a.x": null}"""));

        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync(HttpMethod.Post, "/transaction", Nothing, mapping: "2"));
        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync(HttpMethod.Post, "/transaction", Deletion, mapping: "1"));
        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync(HttpMethod.Post, "/delete", """{"filter": {}}""", mapping: "1"));
        Assert.Equal(HttpStatusCode.BadRequest, await SendAsync(HttpMethod.Post, "/find", "{}", mapping: "1"));
        Assert.Equal(1, await bucket.CountAsync());
    }

    [Fact]
    public async Task Text_in_an_update_over_HTTP_is_data()
    {
        await using var bucket = Open();
        await bucket.InsertAsync("""{"_id": 1, "secret": "s"}""");
        await SendAsync(HttpMethod.Post, "/update", """{"filter": {}, "update": {"$set": {"name": "$.secret"}}}""");
        Assert.Equal("$.secret", (await bucket.GetAsync<BsonDocument>(1))!["name"]);
    }

    [Fact]
    public async Task A_put_that_needs_a_document_replaces_one_and_creates_none()
    {
        await using var bucket = Open();
        await bucket.InsertAsync("""{"_id": 1}""");
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Put, "/documents/1", """{"n": 1}""", ifMatch: "*"));
        Assert.Equal(HttpStatusCode.PreconditionFailed, await SendAsync(HttpMethod.Put, "/documents/2", "{}", ifMatch: "*"));
        Assert.Equal("""{"_id":1,"n":1}""", await bucket.FindAsync<string>().SingleAsync());
    }

    [Fact]
    public async Task A_write_that_is_given_up_is_unknown_only_if_it_was_sent()
    {
        using var lossy = new LosingHandler(replies: 1);
        await using var sent = Open(new() { User = "app", Password = "pä:ss", Handler = lossy, RetryFor = TimeSpan.Zero });
        Assert.Equal(BucketError.UnknownOutcome, (await Assert.ThrowsAsync<BucketException>(() => sent.InsertAsync("{}"))).Error);
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var unsent = BucketClient.Connect(
            $"127.0.0.1:{((IPEndPoint)closed.LocalEndPoint!).Port}", _name, new() { RetryFor = TimeSpan.Zero });
        Assert.Equal(BucketError.Unavailable, (await Assert.ThrowsAsync<BucketException>(() => unsent.InsertAsync("{}"))).Error);
    }

    [Theory]
    [InlineData(-5)]
    [InlineData(5)]
    public async Task A_client_with_a_wrong_clock_writes_once(int hours)
    {
        await using var bucket = Open(
            new() { User = "app", Password = "pä:ss", Time = new WrongClock(hours), AttemptTimeout = Poll.Patience });
        await bucket.InsertAsync("{}");
        Assert.Equal(1, await bucket.CountAsync());
    }

    [Theory]
    [InlineData("app")]
    [InlineData("reader")]
    public async Task A_wrong_password_or_a_missing_right_is_denied(string user)
    {
        await using var bucket = Open(new() { User = user, Password = "p" });
        Assert.Equal(BucketError.Denied, (await Assert.ThrowsAsync<BucketException>(() => bucket.InsertAsync("{}"))).Error);
    }

    [Fact]
    public async Task A_watcher_beyond_the_configured_changes_gets_a_gap()
    {
        await using var bucket = Open();
        for (int i = 0; i < 2; i++) await bucket.InsertManyAsync(Enumerable.Repeat("{}", 1000));
        var gap = await Assert.ThrowsAsync<BucketException>(async () => await bucket.WatchAsync(0).FirstAsync());
        Assert.Equal(BucketError.ChangeGap, gap.Error);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Documents_expire_without_a_request_on_a_node_that_has_no_copy()
    {
        using var folder = new Folder();
        using var node = new Member("alone", folder.Path, 0, "cluster.write-timeout=20s", "cluster.buckets.expiry-interval=1d");
        await node.StartAsync();
        await using var bucket = BucketClient.Connect($"127.0.0.1:{node.HttpPort}", "b", new() { RetryFor = Poll.Patience });
        await bucket.SetExpiryAsync("at", TimeSpan.FromDays(1));
        await bucket.InsertManyAsync(
            Enumerable.Repeat(DateTime.UnixEpoch, 1500).Append(DateTime.UtcNow).Select(at => new BsonDocument("at", at)));
        await node.ConfigureAsync("cluster.buckets.expiry-interval", "100ms");
        await node.KillAsync();
        Directory.Delete(Path.Combine(folder.Path, "buckets"), recursive: true);
        await node.StartAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await Poll.UntilAsync("two commits delete them", async () =>
            (await http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics")).Contains("copy_sequence{bucket=\"b\"} 4") ? null : "");
        Assert.Equal(1, await bucket.CountAsync());
    }

    protected override IBucket Open() => Open(new() { User = "app", Password = "pä:ss", RetryFor = Poll.Patience });

    private IBucket Open(BucketClientOptions options) => BucketClient.Connect($"127.0.0.1:{server.Port}", _name, options);

    private async Task<HttpStatusCode> SendAsync(
        HttpMethod method, string path, string body = "", string? mapping = null, string? ifMatch = null)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(method, $"http://127.0.0.1:{server.Port}/api/buckets/{_name}{path}");
        (request.Content, request.Headers.Authorization) = (new StringContent(body), new("Basic", Convert.ToBase64String("app:pä:ss"u8)));
        if (ifMatch is not null) request.Headers.Add("If-Match", ifMatch);
        if (mapping is not null) request.Headers.Add("Cluster-Mapping", mapping);
        using var reply = await http.SendAsync(request);
        return reply.StatusCode;
    }

    public sealed class Server : IAsyncLifetime
    {
        private readonly Folder _folder = new();
        private Member _node = null!;

        public int Port => _node.HttpPort;

        public async Task InitializeAsync()
        {
            string users = Path.Combine(_folder.Path, "users.acl");
            await File.WriteAllTextAsync(users, "user app on >pä:ss bucket:*\nuser reader on >p bucket-read:*\n");
            _node = new Member("alone", Path.Combine(_folder.Path, "data"), 0, "cluster.write-timeout=20s",
                "cluster.http.require-credentials=on", $"cluster.resp.acl-file={users}", "cluster.buckets.retained-changes=8KiB");
            await _node.StartAsync();
        }

        public Task DisposeAsync()
        {
            _node.Dispose();
            _folder.Dispose();
            return Task.CompletedTask;
        }
    }

    private sealed class WrongClock(int hours) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(hours);
    }

    private sealed class LosingHandler(int replies, Func<Task>? meanwhile = null)
        : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var reply = await base.SendAsync(request, cancellationToken);
            if (replies-- <= 0) return reply;
            reply.Dispose();
            if (meanwhile is not null) await meanwhile();
            throw new HttpRequestException("lost");
        }
    }
}
