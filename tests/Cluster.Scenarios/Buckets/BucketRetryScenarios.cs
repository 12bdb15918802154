using System.Collections.Concurrent;
using System.Text;
using Cluster.Buckets;
using Cluster.Scenarios.Harness;
using MongoDB.Bson;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Buckets;

[Trait("Tier", "3")]
public class BucketRetryScenarios(ITestOutputHelper output)
{
    private const string Increment = """{"$inc": {"n": 1}}""";

    private readonly ConcurrentQueue<int> _returned = [];
    private volatile bool _isWriting = true;

    [Fact]
    public async Task Increments_across_killed_leaders_are_neither_lost_nor_doubled()
    {
        using var folder = new Folder();
        string users = Path.Combine(folder.Path, "users.acl");
        await File.WriteAllTextAsync(users, "user ada on >p bucket:*\nuser bob on >p bucket:*\n");
        using var cluster = new ThreeNodes("cluster.balance-leaders-after=0",
            $"cluster.resp.acl-file={users}", "cluster.buckets.retained-changes=1GiB");
        try
        {
            await cluster.StartAsync();
            await KillUnderLoadAsync(cluster);
            await AssertReceiptsBelongToUsersAsync(cluster);
        }
        catch
        {
            _isWriting = false;
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    private static IBucket Connect(ThreeNodes cluster, int first) => BucketClient.Connect(
        string.Join(',', Enumerable.Range(first, 3).Select(i => $"127.0.0.1:{cluster.All[i % 3].HttpPort}")), "b",
        new() { User = "ada", Password = "p", RetryFor = Poll.Patience });

    /// <summary>One id goes through every node as two users. Both name Ada in the header that only nodes may set.</summary>
    private static async Task AssertReceiptsBelongToUsersAsync(ThreeNodes cluster)
    {
        var (id, replies) = (Guid.CreateVersion7(), new HashSet<(string User, int Status, string Text)>());
        foreach (string user in new[] { "ada", "bob" })
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:p")));
            http.DefaultRequestHeaders.Add("Cluster-User", "user%20ada");
            foreach (var node in cluster.All)
            {
                await Poll.UntilAsync("the insert has a reply", async () =>
                {
                    string url = $"http://127.0.0.1:{node.HttpPort}/api/buckets/b/documents?requestId={id}";
                    using var reply = await http.PostAsync(url, new StringContent("{}"));
                    string text = await reply.Content.ReadAsStringAsync();
                    if ((int)reply.StatusCode >= 500) return text;
                    replies.Add((user, (int)reply.StatusCode, text));
                    return null;
                });
            }
        }

        Assert.Equal(["ada 200", "bob 403"], replies.Select(reply => $"{reply.User} {reply.Status}").Order());
    }

    private async Task KillUnderLoadAsync(ThreeNodes cluster)
    {
        await using var bucket = Connect(cluster, 0);
        var watching = bucket.WatchAsync(0).TakeWhile(change => change.Document is not null).Select(change => (int)change.Document!["n"])
            .ToListAsync().AsTask();
        Task[] writers = [.. Enumerable.Range(0, 16).Select(i => IncrementAsync(cluster, i))];
        for (int kill = 0; kill <= BucketFailoverScenarios.Kills; kill++)
        {
            var leader = await cluster.LeaderOfMostAsync();
            await MoreAsync();
            await leader.KillAsync();
            await MoreAsync();
            await leader.StartAsync();
        }

        _isWriting = false;
        await Task.WhenAll(writers);
        Assert.Equal(Enumerable.Range(1, _returned.Count), _returned.Order());
        Assert.Equal(_returned.Count, (await bucket.FindAndDeleteAsync<BsonDocument>("{}"))!["n"].AsInt32);
        Assert.Equal(_returned.Order(), await watching);
        foreach (var node in cluster.All) await BucketApi.LinesAsync(node, "GET /b/verify");
        output.WriteLine($"{_returned.Count} increments in {(await bucket.GetStatusAsync()).Sequence} commits");

        Task MoreAsync()
        {
            int wanted = _returned.Count + 100;
            return Poll.UntilAsync("more increments return", () => _returned.Count >= wanted || writers.Any(writer => writer.IsFaulted));
        }
    }

    private async Task IncrementAsync(ThreeNodes cluster, int number)
    {
        await using IBucket writer = Connect(cluster, number), reader = Connect(cluster, number + 1);
        while (_isWriting)
        {
            var counter = await writer.FindAndUpdateAsync<BsonDocument>(BucketQuery.ById(1), Increment, returnNew: true, upsert: true);
            _returned.Enqueue(counter!["n"].AsInt32);
            if (number < 6) Assert.True((await reader.GetAsync<BsonDocument>(1))!["n"] >= counter["n"], "a read was stale");
        }
    }
}
