using System.Diagnostics;
using System.Globalization;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Clients;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.Scenarios.Releases;
using Cluster.Scenarios.Sqlite;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Resharding;

/// <summary>
/// A cluster of the last release is upgraded, and splits and joins its shards. In the long form it has five nodes and seven shards between.
/// </summary>
[Trait("Tier", "3"), Trait("Needs", "clients releases")]
public sealed class ReshardScenarios(ITestOutputHelper output) : IDisposable
{
    private static readonly int Megabytes = Scale.Long ? 2_000 : 3;

    /// <summary>Between a client's writes, or null for its default. Faster ones leave a small machine no time for the copies.</summary>
    private static readonly TimeSpan? Pace = Scale.Long ? TimeSpan.FromMilliseconds(400) : null;

    private readonly Folder _store = new();
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly List<DateTime> _moments = [];

    private string Archive => Path.Combine(_store.Path, "archive");

    [Fact]
    public async Task From_1_to_4_to_2_shards_with_a_kill_at_every_step_nothing_is_lost_and_every_moment_restores()
    {
        using var cluster = new GrowingCluster(
            nodes: 5, "cluster.shards=1", "cluster.identity=cluster", $"cluster.archive.url={Archive}",
            "cluster.election-timeout=2s", SqliteApi.Setting);
        var timed = default(TimedLoad);
        try
        {
            await UpgradeAsync(cluster);
            await using (timed = new TimedLoad(cluster)) await MoveUnderLoadAsync(cluster);
            using var client = cluster.All[0].Connect();
            await BulkData.VerifyAsync(client, Enumerable.Range(0, Megabytes));
            timed.AssertStateAt(DateTime.UtcNow, await ListAsync(client));
            await ArchiveCommand.HasCaughtUpAsync(cluster.All[0]);
            foreach (var node in cluster.Living.ToArray()) await node.KillAsync();
        }
        catch
        {
            // A load reports its failure only when it stops, so the cause may lie far before the tails of the logs.
            using var logs = new Folder { Keep = true };
            foreach (var node in cluster.All) node.Log.WriteTo(Path.Combine(logs.Path, node.Name + ".log"));
            output.WriteLine($"{cluster.Logs()}\nThe whole logs are in {logs.Path}");
            throw;
        }

        foreach (var moment in _moments) await CheckRestoreAsync(moment, timed);
    }

    public void Dispose() => _store.Dispose();

    /// <summary>Each key must be listed once.</summary>
    private static async Task<HashSet<string>> ListAsync(RespClient client)
    {
        List<string> keys = [];
        for (string? cursor = null; cursor != "0";)
        {
            var page = (await client.AnswerAsync("SCAN", cursor ?? "0", "COUNT", "10000")).Items!;
            keys.AddRange(page[1].Items!.Select(key => key.Text));
            cursor = page[0].Text;
        }

        Assert.Equal(keys.Count, keys.Distinct().Count());
        BulkData.AssertListed(keys, Megabytes);
        return [.. keys];
    }

    /// <summary>For the policies' checker: leaders change all the time, and every shard has three voters in three regions.</summary>
    private static ClusterHistory History()
    {
        Voter[] voters = [new("a", "a"), new("b", "b"), new("c", "c")];
        return new() { Samples = { new(0, 0, [new(0, 0, voters)]), new(long.MaxValue, long.MaxValue, [new(1, 1, voters)]) } };
    }

    private async Task UpgradeAsync(GrowingCluster cluster)
    {
        var first = cluster.All[..3];
        foreach (var (i, node) in cluster.All.Index()) node.OwnDefinitions.Add($"cluster.region=region-{i}");
        foreach (var node in first)
        {
            node.Program = PastRelease.Program;
            await node.StartAsync();
        }

        await cluster.IsSettledOnAsync(first);
        using (var client = first[0].Connect()) await BulkData.WriteAsync(client, Megabytes);
        await SqliteApi.WriteAsync(first, LedgerLoad.Schema);
        await BucketApi.LinesAsync(first[0], DocumentLoad.Index);
        await first[0].ConfigureAsync("cluster.keep-retired-shards", "20s");
        foreach (var node in first)
        {
            node.Process!.Send(Signal.Terminate);
            await node.Process.ExitCodeAsync();
            node.Program = null;
            await node.StartAsync();
            await cluster.IsSettledOnAsync(first);
        }

        await OrderAsync(cluster, "LEVEL", "RAISE");
        Note($"upgraded with {Megabytes} MB");
    }

    private async Task MoveUnderLoadAsync(GrowingCluster cluster)
    {
        var first = cluster.All[..3];
        int[] ports = [.. first.Select(node => node.RespPort)];
        string addresses = string.Join(',', ports.Select(port => $"127.0.0.1:{port}"));
        using LibrarySession dotnet = new("StackExchange.Redis cluster", new StackExchangeClient($"{addresses},name=session:per-node")),
            ioredis = new("ioredis cluster", new ScriptedClient("node", "session.js", "ioredis-cluster", ports));
        await using var mixed = await MixedLoad.StartAsync(cluster, "mixed", seed: 1, Pace ?? TimeSpan.FromMilliseconds(150), History());
        await using var collections = new CollectionLoad(ports, Pace);
        await using var events = new EventLoad(ports, Pace ?? TimeSpan.FromMilliseconds(150));
        var (rows, documents) = (new LedgerLoad(first, Pace), new DocumentLoad(first, Pace));
        await using (rows)
        await using (documents)
        {
            await mixed.MoreAsync(100);
            _moments.Add(DateTime.UtcNow);
            var steps = GrowAndShrinkAsync(cluster);
            var reports = Task.WhenAll(WriteThroughAsync(dotnet, steps), WriteThroughAsync(ioredis, steps));
            await steps;
            await reports;
            await mixed.MoreAsync(100);
        }

        await Task.WhenAll(mixed.StopAsync(), collections.StopAsync(), events.StopAsync());
        var tally = new Tally();
        await mixed.JudgeAsync(first[1], tally);
        using var client = first[2].Connect();
        await collections.VerifyAsync(client);
        await events.VerifyAsync(client);
        await documents.VerifyAsync(first[0]);
        foreach (string[] keys in dotnet.Acknowledged.Concat(ioredis.Acknowledged).Chunk(1_000))
            Assert.Equal(keys, (await client.AnswerAsync(["MGET", .. keys])).Items!.Select(value => value.Text));
        string replica = await SqliteApi.ReplicaAsync(first[0], (await SqliteApi.WriteAsync(first, "PRAGMA user_version = 1")).Item2);
        LedgerLoad.AssertHas(replica, rows.Acknowledged.Select(row => row.Id));
        Assert.Equal("ok", SqliteFile.Query(replica, "PRAGMA integrity_check"));
        Note($"{collections.Acknowledged} elements, {events.Acknowledged} events, {rows.Acknowledged.Length} rows, "
            + $"{documents.Counts.Sum()} documents; {tally}");
    }

    private async Task WriteThroughAsync(LibrarySession session, Task steps)
    {
        using var timer = new PeriodicTimer(Pace ?? TimeSpan.FromMilliseconds(100));
        int batches = 0, failed = 0;
        for (; await timer.WaitForNextTickAsync() && !steps.IsCompleted; batches++) failed += await session.WriteAsync(12) ? 0 : 1;
        Note($"{session.Name}: {failed} of {batches} batches had an error; afterwards {await session.WriteThroughAsync(steps)}");
    }

    private async Task GrowAndShrinkAsync(GrowingCluster cluster)
    {
        await MoveAsync(cluster, 4);
        if (!Scale.Long)
        {
            await MoveAsync(cluster, 2);
            return;
        }

        await Task.WhenAll(cluster.All[3..].Select(node => node.StartAsync()));
        await MoveAsync(cluster, 7);
        await cluster.IsSettledOnAsync(cluster.All);
        foreach (var node in cluster.All[3..]) await OrderAsync(cluster, "DRAIN", node.Name);
        await MoveAsync(cluster, 2);
        await cluster.IsSettledOnAsync(cluster.All[..3]);
        foreach (var node in cluster.All[3..])
        {
            await node.KillAsync();
            await OrderAsync(cluster, "FORGET", node.Name);
        }
    }

    private async Task MoveAsync(GrowingCluster cluster, int shards)
    {
        _moments.AddRange(await StepKiller.RunAsync(cluster, $"{shards}"));
        _moments.Add(DateTime.UtcNow);
        Assert.Equal(shards, await Moves.CountServingAsync(cluster.All[0]));
        Note($"{shards} shards");
    }

    private static Task<TimeSpan> OrderAsync(NodeGroup cluster, params string[] words) =>
        Poll.UntilAsync(string.Join(' ', words), async () =>
        {
            using var client = cluster.All[0].Connect();
            return await client.CallAsync(["CLUSTER", .. words]) is { IsOk: false } refusal ? refusal.ToString() : null;
        }, Poll.Seldom);

    private async Task CheckRestoreAsync(DateTime moment, TimedLoad timed)
    {
        using var folder = new Folder();
        using var node = new Member("restored", Path.Combine(folder.Path, "restored"), 0);
        string time = moment.ToString("O", CultureInfo.InvariantCulture);
        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "restore", "--from", Archive, "--time", time, "--to", node.Folder);
        Assert.True(code == 0, text);
        await node.StartAsync();
        using var client = node.Connect();
        var keys = await ListAsync(client);
        timed.AssertStateAt(moment, keys);
        await BulkData.VerifyAsync(client, Enumerable.Range(0, 10).Select(i => i * Megabytes / 10).Distinct());
        Note($"restored to {time}: {await Moves.CountServingAsync(node)} shards, {keys.Count} keys");
    }

    private void Note(string text) => output.WriteLine($"{_clock.Elapsed.TotalSeconds,5:F0} s: {text}");
}
