using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Cluster.Commands.Table;
using Cluster.Node.Feeds;
using Cluster.Node.Import;
using Cluster.Node.Import.Source;
using Cluster.Node.Tests.Import;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;
using ReplyKind = Cluster.Scenarios.Harness.ReplyKind;

namespace Cluster.Node.Tests.Feeds;

/// <summary>`cluster export --follow` into a real Valkey, which judges the copy and the changes.</summary>
[Trait("Needs", "valkey")]
public sealed class LiveExportTests(RunningNode node) : MoveFixture(node)
{
    private static readonly string[] Flushes = ["FLUSHALL", "FLUSHDB"];

    [Fact]
    public async Task The_tests_run_every_write_command_of_the_command_table()
    {
        var table = (await Contents.RunAsync(Port, "COMMAND"))[0].Items!.Select(command => command.Items!);
        var writes = table.Where(command => command[2].Items!.Any(flag => flag.Text == "write")).Select(command => command[0].Text)
            .Union(DataCommands.All.Where(command => command.IsWrite).Select(command => command.Name));
        string[] run =
        [
            .. EveryWrite.OnKeys, .. EveryWrite.OnJson, .. EveryWrite.AcrossDatabases, .. EveryWrite.OnJournals, .. EveryWrite.OfImports,
            .. EveryWrite.OnQueues, .. Flushes,
        ];
        Assert.Empty(writes.Except(run.Select(command => command.Split(' ')[0].ToLowerInvariant())));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_target_with_other_data_is_refused_and_left_alone()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        await ExpectAsync(1, "has no export to finish", Export("--finish", Port, valkey));
        await valkey.RunAsync("SELECT 3", "SET mine 1");
        await ExpectAsync(1, "has other data", Export("--follow", Port, valkey));
        Assert.Equal(["3 mine -1 '1'"], await ContentsAsync(valkey.Port));
        await ExpectAsync(1, "is a node of Cluster", "export", "--follow", "--at", Address, "--into", Address);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_copy_and_the_changes_of_every_write_leave_Valkey_equal_and_a_failed_change_stops_the_export()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        await RunAsync([.. SampleData.AllTypes()]);
        await ExportAsync("valkey-9");
        Assert.Empty(await EveryWrite.RunAsync(Port, 0, "copied", EveryWrite.OnKeys));
        using (var first = await FollowAsync(Port, valkey))
        {
            Assert.Empty(await EveryWrite.RunAsync(Port, 0, "followed", EveryWrite.OnKeys));
            Assert.Empty(await EveryWrite.RunAsync(Port, 0, "b", EveryWrite.AcrossDatabases));
            Assert.Empty(await EveryWrite.RunAsync(Port, 0, "", EveryWrite.OnJournals));
            await FinishAsync(Port, valkey);
            Assert.Equal(1, await first.ExitCodeAsync());
        }

        await valkey.RunAsync("FLUSHALL", "FUNCTION FLUSH");
        using (await FollowAsync(Port, valkey))
        {
            await RunAsync("FLUSHALL", "FUNCTION FLUSH");
            await ImportAsync(0, "imported", Exported);
            await FinishAsync(Port, valkey);
        }

        await valkey.RunAsync("FLUSHALL", "FUNCTION FLUSH");
        using var disturbed = await FollowAsync(Port, valkey);
        await valkey.RunAsync("SET taken text");
        await RunAsync("RPUSH taken element");
        Assert.Equal(1, await disturbed.ExitCodeAsync());
        await ExpectAsync(1, "differs from the cluster", Export("--finish", Port, valkey));
    }

    [Fact, Trait("Tier", "2"), Trait("Needs", "valkey redis redis-releases")]
    public async Task Redis_8_gets_its_expiry_times_and_Redis_7_is_told_that_it_cannot_hold_those_of_fields()
    {
        using var redis8 = await RedisServer.StartAsync("redis-8.8");
        using var redis7 = await RedisServer.StartAsync("redis-7.0");
        await RunAsync("SET session v PXAT 4000000000123", "HSET h f v", "HPEXPIREAT h 4000000000456 FIELDS 1 f");
        using (await FollowAsync(Port, redis8)) await ExpectAsync(0, "clients can switch now", Export("--finish", Port, redis8));
        Assert.Equal(await ContentsAsync(Port), await ContentsAsync(redis8.Port));
        await ExpectAsync(1, "needs Redis 7.4 or Valkey 9", Export("--follow", Port, redis7));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_target_that_was_emptied_gets_the_same_slot_and_one_whose_slot_is_lost_can_be_detached()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        await RunAsync("SET session v PXAT 4000000000123");
        (await FollowAsync(Port, valkey)).Dispose();
        string slot = (await valkey.RunAsync("HGET cluster:export slot"))[0].Text;
        await valkey.RunAsync("FLUSHALL");
        (await FollowAsync(Port, valkey)).Dispose();
        Assert.Equal(slot, (await valkey.RunAsync("HGET cluster:export slot"))[0].Text);

        await ExpectAsync(0, "dropped", "slot", "drop", slot, "--at", Address);
        await ExpectAsync(1, "--detach keeps what has arrived", Export("--finish", Port, valkey));
        // No cluster answers at port 1. Without an address, the verb would find those of other tests.
        await ExpectAsync(0, "may lack the cluster's last writes", Export("--detach", port: 1, valkey));
        Assert.Equal(await ContentsAsync(Port), await ContentsAsync(valkey.Port));
    }

    [Theory, Trait("Tier", "2"), InlineData("yes"), InlineData("no")]
    public async Task The_export_waits_for_a_target_that_restarts_with_or_without_its_data(string appendOnly)
    {
        using var valkey = await RedisServer.StartAsync("valkey-9", null, "--appendonly", appendOnly, "--appendfsync", "always");
        await RunAsync([.. SampleData.AllTypes()]);
        using var exporter = await FollowAsync(Port, valkey);

        valkey.Kill();
        await RunAsync("RPUSH meanwhile a b");
        Assert.StartsWith("waiting for", await exporter.LineAsync());
        await valkey.RestartAsync();

        Assert.StartsWith(appendOnly == "yes" ? "resuming" : "copying", await exporter.LineAsync());
        await FinishAsync(Port, valkey);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_run_that_loses_its_connection_while_it_reconnects_is_superseded_only_by_another_run()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        var address = new SourceAddress(valkey.Url, isTarget: true);
        using var lost = new ExportTarget(address, mustExist: false);

        // An attempt that has claimed the target, and has then lost its connection.
        lost.TryReconnect()!.Dispose();
        using var again = lost.TryReconnect()!;
        again.Commit();

        using var other = new ExportTarget(address, mustExist: true);
        Assert.Contains("has taken over", Assert.Throws<ImportException>(() => again.TryReconnect()).Message);
    }

    [Theory, Trait("Tier", "2"), InlineData("SET harmless 1"), InlineData("FLUSHDB")]
    public async Task A_run_that_is_killed_after_another_client_s_error_can_be_resumed(string command)
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        await RunAsync([.. SampleData.AllTypes()]);
        using var exporter = await FollowAsync(Port, valkey);
        await valkey.RunAsync("NOSUCHCOMMAND");

        if (command.StartsWith("SET")) await StopDuringAsync(command, exporter, valkey);
        else await StopDuringAsync(valkey, exporter, [command], "stream3", isDone: "0");

        await RunAsync([.. SampleData.AllTypes()]);
        await FinishAsync(Port, valkey);
    }

    [Fact, Trait("Tier", "2")]
    public async Task The_transaction_of_a_failed_change_marks_the_target_but_the_errors_of_other_clients_do_not()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using var exporter = await FollowAsync(Port, valkey);
        await valkey.RunAsync("NOSUCHCOMMAND");
        await RunAsync("SWAPDB 0 1", "FLUSHALL", "SET harmless 1");
        await Poll.UntilAsync("the change has arrived, and no mark stays", async () =>
            await valkey.RunAsync("EXISTS harmless", "HEXISTS cluster:export failure") is [{ Text: "1" }, { Text: "0" }] ? null : "no");

        await valkey.RunAsync("SET taken text");
        await StopDuringAsync("RPUSH taken element", exporter, valkey);

        Assert.Equal("1", (await valkey.RunAsync("HEXISTS cluster:export failure"))[0].Text);
        await ExpectAsync(1, "differs from the cluster", Export("--follow", Port, valkey));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_swap_after_another_client_s_error_leaves_no_mark_even_for_a_moment()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using var target = new ExportTarget(new SourceAddress(valkey.Url, isTarget: true), mustExist: false);
        await valkey.RunAsync("NOSUCHCOMMAND", "SET moved 1", "CONFIG RESETSTAT", "NOSUCHCOMMAND");

        target.QueueSwap(0, 1);
        target.QueueOptional(1, ["LPUSH", "moved", "wrong"], []);
        target.Commit();

        var replies = await valkey.RunAsync("HEXISTS cluster:export failure", "SELECT 1", "KEYS *", "INFO commandstats");
        Assert.Equal(("0", "[moved]"), (replies[0].Text, $"{replies[2]}"));
        Assert.Contains("cmdstat_exec:calls=1,", replies[3].Text);
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_refused_SELECT_is_not_taken_for_a_missing_database()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using var target = new ExportTarget(new SourceAddress(valkey.Url, isTarget: true), mustExist: false);
        Assert.False(target.Has(16));
        await valkey.RunAsync("ACL SETUSER default -select");
        Assert.Contains("NOPERM", Assert.Throws<ImportException>(() => target.Has(3)).Message);
    }

    [Fact, Trait("Tier", "2")]
    public async Task Released_entries_that_a_claim_has_found_deleted_stay_pending_and_can_return()
    {
        await RunAsync(
        [
            .. Enumerable.Range(1, 4).Select(id => $"XADD s {id} f v"), "XGROUP CREATE s g $", "XNACK s g FAIL IDS 3 2 3 4 FORCE",
            "XTRIM s MAXLEN 0", "XREADGROUP GROUP g c CLAIM 9000000 STREAMS s >", "XACK s g 4", "COPY s copy",
        ]);
        Assert.StartsWith("[2, 2-0, 3-0", await RunAsync("XPENDING copy g"));
        await RunAsync("XADD s 5 f later", "XGROUP SETID s g $", "XNACK s g FAIL IDS 1 5 FORCE");
        Assert.Contains("later", await RunAsync("XREADGROUP GROUP g c CLAIM 9000000 STREAMS s >"));
        await RunAsync("XTRIM s MAXLEN 0", "XSETID s 0", "XADD s 3 f again");
        Assert.Contains("again", await RunAsync("XREADGROUP GROUP g c CLAIM 9000000 STREAMS s >"));
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_trim_behind_a_pending_entry_leaves_the_target_the_lag_of_its_group()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using var exporter = await FollowAsync(Port, valkey);
        await RunAsync(
        [
            .. Enumerable.Range(1, 5).Select(id => $"XADD s {id} f v"), "XGROUP CREATE s g 0", "XREADGROUP GROUP g c COUNT 3 STREAMS s >",
            "XACK s g 2 3", "XTRIM s MAXLEN 0 ACKED",
        ]);
        await ExpectAsync(0, "clients can switch now", Export("--finish", Port, valkey));
        Assert.EndsWith("lag, 2]]", await RunAsync("XINFO GROUPS s"));
        Assert.EndsWith("lag, 2]]", $"{(await valkey.RunAsync("XINFO GROUPS s"))[0]}");
    }

    [Theory, Trait("Tier", "2"), InlineData("~a*"), InlineData("~* db=0")]
    public async Task A_user_who_may_not_read_all_keys_gets_no_export(string rules)
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        Assert.Equal("OK", await RunAsync($"ACL SETUSER narrow reset on >pw {rules} +@all"));
        using var export = NodeProcess.Start(Export("--follow", Port, valkey), [("CLUSTER_USER", "narrow"), ("CLUSTER_PASSWORD", "pw")]);
        Assert.Equal(2, await export.ExitCodeAsync());
        Assert.Contains("may read all keys", export.ErrorText);
        Assert.Empty(await ContentsAsync(valkey.Port));
    }

    [Fact, Trait("Tier", "3")]
    public async Task Valkey_ends_up_equal_after_kills_of_leaders_and_of_the_exporter_and_a_resharding()
    {
        using var valkey = await RedisServer.StartAsync("valkey-9");
        using var nodes = await ThreeNodes.StartAsync(Files.Path);
        await nodes.WriteAsync(2, "copied", EveryWrite.OnKeys);
        var exporter = await FollowAsync(nodes.Port, valkey);
        try
        {
            await nodes.WriteAsync(0, "across", EveryWrite.AcrossDatabases);
            await EvictAsync(nodes);
            foreach (string round in new[] { "before", "during", "after" })
            {
                var writing = Task.WhenAll(nodes.WriteAsync(0, round, EveryWrite.OnKeys), nodes.WriteAsync(3, round, EveryWrite.OnKeys));
                await nodes.KillLeaderAsync();
                exporter.Dispose();
                // The exporter misses the whole move, and must read the old shard to its end.
                if (round == "during") await nodes.ReshardAsync(shards: 3);
                exporter = NodeProcess.Start(Export("--follow", nodes.Port, valkey));
                await writing;
                if (round == "during") await nodes.WriteAsync(0, "flush", ["FLUSHDB"]);
            }

            await nodes.ReshardAsync(shards: 2);
            await nodes.WriteAsync(0, "last", EveryWrite.OnKeys);
            await FinishAsync(nodes.Port, valkey);
        }
        finally
        {
            exporter.Dispose();
        }
    }

    internal static string[] Export(string mode, int port, RedisServer into) =>
        ["export", mode, "--at", $"127.0.0.1:{port}", "--into", $"127.0.0.1:{into.Port}"];

    internal static async Task<NodeProcess> FollowAsync(int port, RedisServer into)
    {
        var exporter = NodeProcess.Start(Export("--follow", port, into));
        Assert.StartsWith("copying", await exporter.LineAsync());
        while (await exporter.LineAsync() is var line && !line.StartsWith("the target has caught up")) Assert.Contains("journals", line);
        return exporter;
    }

    /// <summary>The export reads no further reply, as if it were killed while the transaction with that change runs.</summary>
    private async Task StopDuringAsync(string command, NodeProcess exporter, RedisServer valkey)
    {
        string witness = $"{{{command.Split(' ')[1]}}}witness";
        await StopDuringAsync(valkey, exporter, ["MULTI", command, $"SET {witness} 1", "EXEC"], witness, isDone: "1");
    }

    /// <param name="isDone">Whether the witness exists after the change.</param>
    private async Task StopDuringAsync(RedisServer valkey, NodeProcess exporter, string[] commands, string witness, string isDone)
    {
        await valkey.RunAsync("CLIENT PAUSE 60000 WRITE");
        await RunAsync(commands);
        while (true)
        {
            await Poll.UntilAsync("a transaction waits", async () =>
                (await valkey.RunAsync("INFO clients"))[0].Text.Contains("blocked_clients:1") ? null : "not yet");
            exporter.Send(Signal.Stop);
            await valkey.RunAsync("CLIENT UNPAUSE");
            if ((await valkey.RunAsync($"EXISTS {witness}"))[0].Text == isDone) return;

            // That was the transaction of an earlier batch.
            await valkey.RunAsync("CLIENT PAUSE 60000 WRITE");
            exporter.Send(Signal.Continue);
        }
    }

    private static async Task FinishAsync(int port, RedisServer valkey)
    {
        await ExpectAsync(0, "clients can switch now", Export("--finish", port, valkey));
        string[] expected = await Contents.OfAsync([port]);
        Assert.InRange(expected.Length, 20, int.MaxValue);
        Contents.AssertEqual(expected, await Contents.OfAsync([valkey.Port]));
        string[] groups =
        [
            .. expected.Where(line => line.Contains(" at ")).Select(line => line.Split(' '))
                .SelectMany(words => new[] { $"SELECT {words[0]}", $"XINFO GROUPS {words[1]}" }),
        ];
        Assert.Equal(string.Join('\n', await Contents.RunAsync(port, groups)), string.Join('\n', await valkey.RunAsync(groups)));
    }

    /// <summary>These keys expire soonest, so no others go.</summary>
    private static async Task EvictAsync(ThreeNodes nodes)
    {
        string value = new('x', 100_000);
        string[] filling = [.. Enumerable.Range(0, 40).SelectMany(i => new[] { $"HSET @{i} f {value}", $"EXPIRE @{i} 9000" })];
        await nodes.WriteAsync(7, "evicted", [.. filling, "CONFIG SET maxmemory-policy volatile-ttl maxmemory 3mb"]);
        await Poll.UntilAsync("keys are evicted", async () =>
            int.Parse((await Contents.RunAsync(nodes.Port, "SELECT 7", "SET more 1", "DBSIZE"))[2].Text) < 35 ? null : "none yet");
        await nodes.WriteAsync(7, "evicted", ["CONFIG SET maxmemory 0"]);
    }

    private sealed class ThreeNodes(string folder) : IDisposable
    {
        private readonly int _first = Ports.TakeRange(9);
        private readonly NodeProcess?[] _processes = new NodeProcess?[3];
        private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
        private volatile int _current;

        /// <summary>That of a node which was not the last one killed.</summary>
        public int Port => _first + 3 * _current;

        public static async Task<ThreeNodes> StartAsync(string folder)
        {
            var nodes = new ThreeNodes(folder);
            try
            {
                for (int node = 0; node < 3; node++) nodes.Start(node);
                await nodes.UntilReplicatedAsync();
                return nodes;
            }
            catch
            {
                nodes.Dispose();
                throw;
            }
        }

        /// <summary>A round that a kill disturbs leaves its keys as they are, and runs again on others.</summary>
        public Task WriteAsync(int database, string round, string[] commands)
        {
            int attempt = 0;
            return Poll.UntilAsync($"the round {round} runs", async () =>
                await EveryWrite.RunAsync(Port, database, $"{round}{database}_{attempt++}", commands) is [var error, ..] ? error : null);
        }

        public async Task KillLeaderAsync()
        {
            var shards = (await _http.GetFromJsonAsync<JsonNode>($"http://127.0.0.1:{Port + 1}/api/topology"))!["shards"]!.AsArray();
            int leader = shards.Reverse().Select(shard => (string?)shard!["leader"]).OfType<string>().First()[^1] - '0';
            _current = (leader + 1) % 3;
            _processes[leader]!.Dispose();
            Start(leader);
            await UntilReplicatedAsync();
        }

        public async Task ReshardAsync(int shards)
        {
            string before = (await StatusAsync()).Split(' ')[0];
            await Poll.UntilAsync("the move begins", async () =>
                (await Contents.RunAsync(Port, $"CLUSTER RESHARD {shards} FORCE"))[0] is { Kind: ReplyKind.Error } no ? no.Text : null);
            await Poll.UntilAsync("the move ends", async () => await StatusAsync() is var status
                && status.Split(' ')[0] != before && status.Contains("state=finished") ? null : status, Poll.Seldom);

            async Task<string> StatusAsync() => (await Contents.RunAsync(Port, "CLUSTER RESHARD STATUS"))[0].Text;
        }

        public void Dispose()
        {
            foreach (var process in _processes) process?.Dispose();
            _http.Dispose();
        }

        private Task UntilReplicatedAsync() => Poll.UntilAsync("all replicas are in service", async () =>
        {
            for (int node = 0; node < 3; node++) await _http.GetStringAsync($"http://127.0.0.1:{_first + 3 * node + 1}/health/replicated");
            return null;
        }, Poll.Seldom);

        private void Start(int node)
        {
            var seeds = Enumerable.Range(0, 3).Select(one => $"\"akka.tcp://cluster@127.0.0.1:{_first + 3 * one + 2}\"");
            _processes[node] = NodeProcess.StartNode(
                Path.Combine(folder, $"node-{node}"), $"cluster.node-name=node-{node}", $"cluster.resp.port={_first + 3 * node}",
                $"cluster.http.port={_first + 3 * node + 1}", $"akka.remote.dot-netty.tcp.port={_first + 3 * node + 2}",
                $"akka.cluster.seed-nodes=[{string.Join(',', seeds)}]", "cluster.bootstrap-expect=3", "cluster.shards=1",
                "cluster.write-timeout=30s", "cluster.election-timeout=3s", Contents.KeepsDates);
        }
    }
}
