using System.Text.RegularExpressions;
using Cluster.Scenarios.Buckets;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;
using Cluster.Scenarios.Resharding;
using Cluster.Scenarios.Sqlite;
using Xunit;

namespace Cluster.Scenarios.Readers;

public sealed class ReaderScenarios
{
    private const int Keys = 100;

    [Fact, Trait("Tier", "2"), Trait("Guarantee", "G46")]
    public async Task Readers_serve_without_the_voters_and_become_the_cluster_by_an_unsafe_recovery()
    {
        using var cluster = new ThreeNodes(SqliteApi.Setting);
        using Member first = cluster.Reader("reader-1"), second = cluster.Reader("reader-2", "cluster.resp.readonly=on");
        Member[] readers = [first, second];
        await cluster.StartAsync();
        await WriteAsync(cluster.All[0], "early");
        await Task.WhenAll(readers.Select(reader => reader.StartAsync()));
        foreach (var reader in readers) await reader.ProbeAsync("replicated");

        foreach (var reader in readers) reader.Process!.Send(Signal.Stop);
        await WriteAsync(cluster.All[1], "late", policy: "all");
        foreach (var reader in readers) reader.Process!.Send(Signal.Continue);
        await BucketApi.LinesAsync(first, "PUT /people/documents/1 {'name': 'Ada'}");
        var (_, txid) = await SqliteApi.WriteAsync(cluster.All, "CREATE TABLE IF NOT EXISTS t(v)");
        string replicaFile = await SqliteApi.ReplicaAsync(first, txid);
        string bookmark = await WriteAsync(first, "forwarded");
        foreach (var reader in readers) await Poll.UntilAsync("it has the bookmark", () => MissesAsync(reader, bookmark));
        using (var client = second.Connect())
        {
            foreach (string[] write in (string[][])[["FLUSHALL"], ["SET", "key:7", "refused"]])
                Assert.StartsWith("READONLY", (await client.CallAsync(write)).Text, StringComparison.Ordinal);
            await client.CallAsync("READWRITE");
            Assert.True((await client.AnswerAsync("SET", "own", "write")).IsOk);
            Assert.Equal("write", (await client.AnswerAsync("GET", "own")).Text);
        }

        await Task.WhenAll(cluster.All.Select(voter => voter.KillAsync()));

        Assert.Equal("forwarded", await second.SendAsync("GET", "key:7"));
        await first.SendsClientsAwayAsync();
        await first.ProbeAsync("readable");
        await AssertLocalAsync(first, "forwarded");
        Assert.Contains("Ada", (await BucketApi.LinesAsync(first, "GET /people/documents?local=true")).Single().ToString());
        Assert.Equal("t", SqliteFile.Query(replicaFile, "SELECT name FROM sqlite_schema WHERE name = 't'"));
        await Poll.UntilAsync("the lag grows", async () => await second.SendAsync("CLUSTER", "STALENESS", "key:7") is var lag
            && Regex.IsMatch(lag, @"behind-ms=\d{4}") ? null : lag);
        using (var client = first.Connect()) Assert.True((await client.CallAsync("SET", "key:7", "lost")).IsDefiniteRefusal);

        foreach (var reader in readers) await reader.StopAsync();
        foreach (var reader in readers) await reader.RunAsync($"unsafe-recover --data DIR --report {reader.Folder}.report");
        string recovery = $"unsafe-recover --data DIR --give-up node-1,node-2,node-3 --with {first.Folder}.report "
            + $"--with {second.Folder}.report --accept-loss";
        foreach (var reader in readers) Assert.Contains("MAY BE LOST: all writes acknowledged after", await reader.RunAsync(recovery));
        await Task.WhenAll(readers.Select(reader => reader.StartAsync()));
        await Poll.UntilAsync("both vote", async () => (await first.TopologyAsync()).Shards.All(shard =>
            shard.Replicas.Count(replica => replica.Role is "leader" or "follower") == 2) ? null : "not yet", Poll.Seldom);
        for (int i = 0; i < Keys; i++) Assert.Equal("forwarded", await first.SendAsync("GET", $"key:{i}"));
        await WriteAsync(second, "recovered");
        Assert.Single(await BucketApi.LinesAsync(second, "GET /people/documents"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task Clients_and_operators_see_a_reader_as_a_replica_and_it_resyncs_when_its_slot_is_lost()
    {
        int sentinelPort = Ports.Take();
        using var cluster = new ThreeNodes(
            "cluster.identity=cluster", "cluster.segment-bytes=64KiB", "cluster.wal-keep-bytes=128KiB",
            "cluster.merge.min-bytes=0", "cluster.merge.garbage-percent=1", "cluster.merge.bytes-per-second=1GiB");
        using var reader = cluster.Reader("reader-1", $"cluster.sentinel.port={sentinelPort}");
        var voter = cluster.All[0];
        await cluster.StartAsync();
        await reader.StartAsync();
        await reader.ProbeAsync("serving");
        await Poll.UntilAsync("the slot map lists the reader", async () =>
        {
            using var client = voter.Connect();
            var slots = await client.AnswerAsync("CLUSTER", "SLOTS");
            return slots.Items is [var range] && range.Items![3..].Any(node => node.Items![1].Text == $"{reader.RespPort}")
                ? null
                : $"{slots}";
        });
        await ShowsAsync(voter, $@":{reader.RespPort}@\d+ slave [0-9a-f]{{40}} ", "CLUSTER", "NODES");
        await ShowsAsync(reader, "role:slave\r\n(.*\n){2}master_link_status:up", "INFO", "replication");
        await ShowsAsync(voter, $"slave0:ip=127.0.0.1,port={reader.RespPort},state=online", "INFO", "replication");
        using (var sentinel = RespClient.Connect(sentinelPort))
        {
            // A client that names no library is told of the voters too.
            Assert.True((await sentinel.CallAsync("CLIENT", "SETINFO", "lib-name", "redis-py")).IsOk);
            var listed = Assert.Single((await sentinel.CallAsync("SENTINEL", "REPLICAS", "mymaster")).Items!);
            Assert.Contains($"127.0.0.1:{reader.RespPort}", listed.Items!.Select(item => item.Text));
        }

        await AssertWaitShowsWritesAsync(voter, reader);
        await voter.IsHealthyAsync();
        await Poll.UntilAsync("the status has the lag", async () => await voter.RunAsync("status") is var status
            && status.Contains("reader reader-1: up to date", StringComparison.Ordinal) ? null : status, Poll.ByProcess);

        await reader.KillAsync();
        await voter.AlarmAsync("node-down", "cluster drain reader-1");
        await voter.ProbeAsync("replicated");
        long end = (await voter.TopologyAsync()).Shards[0].CommitLsn;
        await Poll.UntilAsync("the log that the reader needs is released", async () =>
        {
            await WriteAsync(voter, new string('x', 4096));
            return cluster.All.All(node => node.OldestLsn > end + Keys) ? null : "not yet";
        });
        string bookmark = await WriteAsync(voter, "newest");
        await reader.StartAsync();
        await ShowsAsync(reader, "full_resyncs:[1-9]", "INFO", "replication");
        await reader.ProbeAsync("serving");
        await Poll.UntilAsync("it has the bookmark", () => MissesAsync(reader, bookmark));
        await AssertLocalAsync(reader, "newest");
        await voter.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_reader_follows_its_databases_through_a_reshard_changes_places_with_a_voter_and_leaves()
    {
        using var cluster = new ThreeNodes("cluster.keep-retired-shards=0");
        using var reader = cluster.Reader("reader-1", "cluster.reader-databases=[0]");
        var (voter, demoted) = (cluster.All[0], cluster.All[2]);
        await cluster.StartAsync();
        await WriteAsync(voter, "before");
        await reader.StartAsync();
        await reader.ProbeAsync("serving");

        await Moves.RunAsync(cluster, "SEPARATE 3");
        await HasRolesAsync(voter, reader, "reader", shards: 1);
        string bookmark = await WriteAsync(voter, "after");
        await Poll.UntilAsync("it has the bookmark", () => MissesAsync(reader, bookmark));
        await AssertLocalAsync(reader, "after");
        await voter.RunAsync("role reader-1 reader");
        await HasRolesAsync(voter, reader, "reader", shards: 2);

        Assert.Contains("would lose a copy", await voter.RunAsync("role node-3 reader", exitCode: 2));
        Assert.Contains("is a reader", await voter.SendAsync("CLUSTER", "ADDVOTER", "1", "reader-1"));
        await voter.RunAsync("role reader-1 voter");
        await voter.RunAsync("role node-3 reader");
        await HasRolesAsync(voter, reader, "leader|follower", shards: 2);
        await HasRolesAsync(voter, demoted, "reader", shards: 2);
        await voter.IsHealthyAsync();
        await AssertLocalAsync(demoted, "after");

        await voter.RunAsync("drain node-3");
        await demoted.StopAsync();
        await voter.RunAsync("forget node-3");
        await voter.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_reader_that_has_missed_moves_keeps_the_old_shards_until_it_has_the_new_ones_and_a_recovery_uses_them()
    {
        using var cluster = new ThreeNodes("cluster.keep-retired-shards=0");
        using Member early = cluster.Reader("reader-1"), late = cluster.Reader("reader-2");
        var voter = cluster.All[0];
        await cluster.StartAsync();
        await Task.WhenAll(early.StartAsync(), late.StartAsync());
        await voter.SendAsync("HSET", "paged", "field", new string('v', 100_000));
        string bookmark = await WriteAsync(voter, "before");
        foreach (var reader in (Member[])[early, late])
        {
            await reader.ProbeAsync("replicated");
            await Poll.UntilAsync("it has the bookmark", () => MissesAsync(reader, bookmark));
            await reader.StopAsync();
        }

        await Moves.RunAsync(cluster, "2");
        await Moves.RunAsync(cluster, "3");
        await HasOnlyNewShardsAsync(voter);
        await early.StartAsync();
        await HasOnlyNewShardsAsync(early);
        await AssertLocalAsync(early, "before");
        await early.StopAsync();
        await Task.WhenAll(cluster.All.Select(node => node.KillAsync()));

        // As if it had learned the topology just before the voters were lost.
        File.Copy(Path.Combine(early.Folder, "bootstrap.state"), Path.Combine(late.Folder, "bootstrap.state"), overwrite: true);
        await late.StartAsync();
        await Poll.UntilAsync("it knows that the second move has finished", async () =>
            string.Join(' ', (await late.TopologyAsync()).Shards.Select(shard => shard.Shard)) is not "3 4 5" and var known ? known : null);
        await late.StopAsync();
        string plan = await late.RunAsync("unsafe-recover --data DIR --give-up node-1,node-2,node-3,reader-1 --accept-loss");
        Assert.Equal(3, Regex.Count(plan, "is filled again"));
        await late.StartAsync();
        await late.ProbeAsync("serving");
        await AssertLocalAsync(late, "before");
        Assert.Equal("100000", await late.SendAsync("HSTRLEN", "paged", "field"));
        await HasOnlyNewShardsAsync(late);

        static Task HasOnlyNewShardsAsync(Member node) => Poll.UntilAsync($"{node.Name} has only the new shards", () =>
            Directory.GetDirectories(node.Folder, "shard-0*").Select(Path.GetFileName).Order()
                .SequenceEqual(["shard-0003", "shard-0004", "shard-0005"]));
    }

    /// <summary>Sets all keys, and returns a bookmark after them.</summary>
    private static async Task<string> WriteAsync(Member node, string value, string policy = "quorum")
    {
        using var client = node.Connect();
        Assert.True((await client.AnswerAsync("CLUSTER", "POLICY", policy)).IsOk);
        for (int i = 0; i < Keys; i++)
            await Poll.UntilAsync(
                "a write", async () => await client.CallAsync("SET", $"key:{i}", value) is { IsOk: false } no ? $"{no}" : null);
        return (await client.AnswerAsync("CLUSTER", "BOOKMARK")).Text;
    }

    private static async Task<string?> MissesAsync(Member node, string bookmark) =>
        await node.SendAsync("CLUSTER", "WAITBOOKMARK", bookmark) is not "OK" and var error ? error : null;

    private static async Task AssertLocalAsync(Member node, string value)
    {
        using var client = node.Connect();
        await client.CallAsync("READONLY");
        for (int i = 0; i < Keys; i++) Assert.Equal(value, (await client.AnswerAsync("GET", $"key:{i}")).Text);
    }

    private static async Task AssertWaitShowsWritesAsync(Member voter, Member reader)
    {
        using RespClient writing = voter.Connect(), reading = reader.Connect();
        await reading.CallAsync("READONLY");
        for (int i = 0; i < 20; i++)
        {
            Assert.True((await writing.AnswerAsync("SET", "awaited", $"{i}")).IsOk);
            await Poll.UntilAsync("WAIT counts the reader", async () =>
                await writing.CallAsync("WAIT", "3", "1000") is { Text: not "3" } no ? $"{no}" : null);
            Assert.Equal($"{i}", (await reading.AnswerAsync("GET", "awaited")).Text);
        }
    }

    private static Task ShowsAsync(Member node, string pattern, params string[] command) => Poll.UntilAsync(
        $"{node.Name} shows {pattern}",
        async () => await node.SendAsync(command) is var text && Regex.IsMatch(text, pattern) ? null : text);

    private static Task HasRolesAsync(Member witness, Member node, string roles, int shards) =>
        Poll.UntilAsync($"{node.Name} is {roles} in {shards} shards", async () =>
        {
            var topology = await witness.TopologyAsync();
            var own = topology.Shards.SelectMany(shard => shard.Replicas).Where(replica => replica.Node == node.Name).ToList();
            bool isSo = topology.Shards.Length == 2 && own.Count == shards
                && own.TrueForAll(replica => Regex.IsMatch(replica.Role, $"^({roles})$") && replica.State is "replicating" or "leading");
            return isSo ? null : string.Join(", ", own);
        }, Poll.Seldom);
}
