using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;
using static Cluster.Scenarios.Buckets.BucketApi;

namespace Cluster.Scenarios.Buckets;

[Trait("Tier", "2")]
public class BucketFailoverScenarios(ITestOutputHelper output)
{
    public static readonly int Kills = Scale.Long ? 20 : 1;

    private readonly ConcurrentQueue<int> _acknowledged = [], _rejected = [], _streamed = [];
    private volatile bool _isWriting = true, _isWatching = true;
    private int _lastId;

    [Fact]
    public async Task A_killed_leader_loses_no_write_and_no_change_and_the_archive_restores_a_moment()
    {
        using var folder = new Folder();
        var (archive, target) = (Path.Combine(folder.Path, "archive"), Path.Combine(folder.Path, "new"));
        using var cluster = new ThreeNodes(
            "cluster.shards=1", "cluster.balance-leaders-after=0", $"cluster.archive.url={archive}", "cluster.archive.rpo-target=200ms");
        try
        {
            await cluster.StartAsync();
            int[] stored = await KillUnderLoadAsync(cluster);
            await AssertForwardingKeepsIdsAsync(cluster);
            long moment = await DeleteAndFindAsync(cluster.All[0], archive) - 1;
            await ArchiveCommand.SucceedsAsync(
                "restored", new NodeLog("command"), "restore", "--from", archive, "--time", $"{moment}", "--to", target);
            await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));
            using var restored = new Member("new", target, 0, "cluster.write-timeout=20s");
            await restored.StartAsync();
            Assert.Equal(stored, await IdsByIndexAsync(restored));
            await LinesAsync(restored, "PUT /b/documents/0 {}");
        }
        catch
        {
            (_isWriting, _isWatching) = (false, false);
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    /// <summary>Returns the microsecond of the deletion.</summary>
    private static async Task<long> DeleteAndFindAsync(Member node, string archive)
    {
        await Poll.UntilAsync("deleted", async () => await SendAsync(node, "DELETE /b") is (not (200 or 404), var error) ? error : null);
        (int Code, string Text) found = (1, "");
        await Poll.UntilAsync("the deletion is archived", async () =>
        {
            found = await ArchiveCommand.RunAsync(new NodeLog("command"), "find", "--from", archive, "--bucket", "b", "--json");
            return found.Code == 0 ? null : found.Text;
        });
        return Assert.Single(JsonElement.Parse(found.Text).GetProperty("changes").EnumerateArray()).GetProperty("time").GetInt64();
    }

    private static async Task AssertForwardingKeepsIdsAsync(ThreeNodes cluster)
    {
        foreach (var node in cluster.All)
        {
            foreach (string id in new[] { "%2E%2E", @"..\..\b", "1#2" })
                Assert.Equal("""{"deleted":0}""", (await LinesAsync(node, $"DELETE /b/documents/{id}"))[0].GetRawText());
        }
    }

    private static async Task<int[]> IdsByIndexAsync(Member node)
    {
        const string Query = "{'filter':{'n':{'$gt':0}},'sort':'n'}";
        await LinesAsync(node, "GET /b/verify");
        Assert.Equal("range", (await LinesAsync(node, $"POST /b/explain {Query}"))[0].GetProperty("kind").GetString());
        return [.. (await LinesAsync(node, $"POST /b/find {Query}")).Select(document => document.GetProperty("_id").GetInt32())];
    }

    private async Task<int[]> KillUnderLoadAsync(ThreeNodes cluster)
    {
        await LinesAsync(cluster.All[0], "POST /b/index {'fields':'n','unique':true}");
        Task writing = Task.WhenAll(cluster.All.Select(WriteAsync)), watching = WatchAsync(cluster.All);
        for (int kill = 0; kill < Kills; kill++)
        {
            await MoreWritesAsync(40);
            var leader = await cluster.LeaderOfMostAsync();
            long start = Stopwatch.GetTimestamp();
            await leader.KillAsync();
            await MoreWritesAsync(6);
            output.WriteLine($"writes resumed after {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms");
            int[] acknowledged = [.. _acknowledged];
            foreach (var node in cluster.Except(leader)) Assert.Empty(acknowledged.Except(await IdsByIndexAsync(node)));
            await leader.StartAsync();
        }

        _isWriting = false;
        await writing;
        // This commit settles every write whose outcome was unknown.
        await LinesAsync(cluster.All[0], "POST /b/vacuum");
        int[] stored = await IdsByIndexAsync(cluster.All[0]);
        await Poll.UntilAsync("all changes are streamed", () => _streamed.Count >= stored.Length || watching.IsCompleted);
        _isWatching = false;
        await watching;
        foreach (var node in cluster.All) Assert.Equal(stored, await IdsByIndexAsync(node));
        Assert.Empty(_acknowledged.Except(stored));
        Assert.Empty(_rejected.Intersect(stored));
        Assert.Equal(stored, _streamed.Order());
        output.WriteLine(
            $"{Kills} kills: {_acknowledged.Count} acknowledged, {_rejected.Count} rejected, {stored.Length} stored and streamed");
        return stored;
    }

    private Task<TimeSpan> MoreWritesAsync(int count)
    {
        int wanted = _acknowledged.Count + count;
        return Poll.UntilAsync("more writes are acknowledged", () => _acknowledged.Count >= wanted);
    }

    private async Task WriteAsync(Member node)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (_isWriting && await pace.WaitForNextTickAsync())
        {
            int id = Interlocked.Increment(ref _lastId);
            var reply = await SendAsync(node, $"POST /b/documents {{'_id':{id},'n':{id}}}");
            if (reply.Status == 200) _acknowledged.Enqueue(id);
            else if (reply.Status == 503) _rejected.Enqueue(id);
            else Assert.True(reply.Status is 0 or 504, reply.ToString());
        }
    }

    /// <summary>Continues on another node with each request.</summary>
    private async Task WatchAsync(Member[] nodes)
    {
        string? cursor = "0";
        for (int turn = 0; _isWatching; turn++)
        {
            var reply = await SendAsync(nodes[turn % nodes.Length], $"GET /b/changes?after={cursor}&wait=1");
            Assert.True(reply.Status is 0 or 200 or 503, reply.ToString());
            foreach (var change in reply.Status == 200 ? Lines(reply.Body) : [])
            {
                Assert.Equal(_streamed.Count + 1, change.GetProperty("sequence").GetInt32());
                cursor = change.GetProperty("cursor").GetString();
                _streamed.Enqueue(change.GetProperty("id").GetInt32());
            }
        }
    }
}
