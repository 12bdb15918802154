using System.Text;
using Cluster.Commands.Dump;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Node.Import;
using Cluster.Node.Import.Source;
using Cluster.Node.Import.Target;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Import;
using Cluster.TestSupport;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Import;

/// <summary>`cluster import` and `cluster export` with one node of three shards.</summary>
[Trait("Needs", "redis redis-releases valkey")]
public sealed class MoveTests(RunningNode node) : MoveFixture(node)
{
    public static TheoryData<string, string> Releases => new()
    {
        { "redis-6.2", "redis-6" }, { "redis-7.0", "redis-7.0" }, { "redis-8.8", "redis-8.8" }, { "valkey-9", "valkey-9" },
    };

    [Theory, Trait("Tier", "2"), InlineData("valkey-9"), InlineData("redis-8")]
    public async Task An_export_imports_with_equal_content_and_replaces_keys_only_on_request(string format)
    {
        // The values of `wide` lie in one bucket, but not in one part.
        await RunAsync([.. SampleData.AllTypes(), .. "abcde".Select(field => $"HSET wide {field} {new string(field, 500_000)}")]);
        string[] before = await ContentsAsync();
        await ExpectAsync(1, "has expiring fields", "export", Exported, "--at", Address);
        Assert.Empty(Directory.GetFiles(Files.Path));
        await ExportAsync(format);
        await RunAsync("FLUSHALL", "SET list2500 mine", "SET text3 mine", "SADD set3 mine", "SET other 1");
        await ImportAsync(0, "kept 3 keys and 1 libraries", Exported);
        Assert.Equal("[mine, mine]", await RunAsync("MGET list2500 text3"));
        await RunAsync("DEL hash3", "PERSIST scores3", "XACK stream2500 g 9-1", "HPERSIST timed3 FIELDS 1 f1");
        await ImportAsync(1, "8 differences", Exported, "--verify");
        await ImportAsync(0, "imported 23 keys", Exported, "--replace");
        Assert.Equal("1", await RunAsync("DEL other"));
        Contents.AssertEqual(before, await ContentsAsync());
        await ImportAsync(0, "23 keys: no differences", Exported, "--verify");
    }

    [Fact]
    public async Task A_key_that_changes_between_two_parts_is_read_again()
    {
        await RunAsync([.. "abc".Select(letter => $"RPUSH queue {new string(letter, 600_000)}")]);
        using var log = new ImportLog(TextWriter.Null, TextWriter.Null);
        using var reader = new ClusterReader(new TargetCluster(Address, "--at", log, default));
        var sink = new Interrupting(() => reader.Call(0, "LPOP", "queue"));
        reader.Read(0, [[.. "queue"u8]], sink);
        Assert.Equal((2, -1), (sink.Value.Elements, sink.Value.Body.Span.IndexOf("aaaa"u8)));
    }

    [Fact]
    public async Task A_truncated_file_is_reported_with_its_offset_and_imported_only_on_request_without_its_half_key()
    {
        await RunAsync("SET a 1", "SELECT 1", $"RPUSH large {string.Join(' ', Enumerable.Range(0, 9000))}");
        await ExportAsync("redis-7.0");
        await InitializeAsync();
        File.WriteAllBytes(Exported, File.ReadAllBytes(Exported)[..20_000]);
        await ImportAsync(1, "offset 20000: the file ends too early. Nothing was imported", Exported);
        Assert.Empty(await ContentsAsync());
        await ImportAsync(1, "imported 1 keys", Exported, "--partial");
        Assert.Equal(["0 a -1 '1'"], await ContentsAsync());
    }

    [Fact]
    public async Task Commands_meet_keys_that_have_expired_since_and_an_unfinished_transaction_is_left_out()
    {
        string file = AppendOnlyFile("SET kept 1 PXAT 5", "INCR kept", "PERSIST kept", "SET gone 1 PXAT 5", "INCR gone", "BF.ADD j 1",
            "HSETEX h PXAT 5 FIELDS 2 a 1 b 1", "HPERSIST h FIELDS 1 a", "SELECT 20", "SET far 1", "SCRIPT LOAD return",
            "EVALSHA 63143b6f8007b98c53ca2149822777b3566f9241 0", "MULTI", "INCR far");
        await ExpectAsync(1, "'j': the command BF.ADD is not supported", "import", file, "--dry-run");
        await RunAsync("SET mine 1", "SELECT 4", "SET mine 1");
        await ImportAsync(2, "database 0 of the cluster has keys", file, "--partial");
        await ImportAsync(1, "What lies before that was imported", file, "--partial", "--flush", "--db", "20:3");
        Assert.Equal(["0 h -1 a=1@-1", "0 kept -1 '2'", "3 far -1 '1'", "4 mine -1 '1'"], await ContentsAsync());
    }

    [Fact]
    public async Task A_command_that_fails_stops_the_import_and_FLUSHALL_forgets_the_unfinished_move()
    {
        await ImportAsync(1, "LPUSH 'a' has failed: WRONGTYPE", AppendOnlyFile("INCR a", "INCR a", "LPUSH a x", "INCR a"));
        Assert.Equal("2", await RunAsync("GET a"));
        await ExportAsync("redis-7.0");
        await ImportAsync(2, "is unfinished", Exported);
        await RunAsync("FLUSHALL");
        await ImportAsync(0, "imported 1 keys", Exported);
    }

    [Theory, Trait("Tier", "2"), InlineData(1, false), InlineData(2, false), InlineData(3, true), InlineData(4, true)]
    public async Task Commands_across_shards_take_effect_once_wherever_their_importers_stop(int seed, bool hasQueues)
    {
        // Database 1 is whole, and so acts as the source. That sends only what has changed something.
        string[] queues = ["LPUSH l# ### ###", "LPUSH l0 ###", "RPOPLPUSH l0 l#", "RPOPLPUSH l# l#", "LMOVE l# l# LEFT RIGHT", "RPOP l#"];
        string[] drawn = SampleData.Draw(seed, 400, hasQueues ? [.. queues, "RPUSH l# ###"] : SampleData.Replicated);
        drawn[30] = "FLUSHDB";
        var replies = await Contents.RunAsync(Port, ["SELECT 1", .. drawn]);
        string[] sent = [.. drawn.Where((command, i) =>
            $"{replies[i + 1]}" is not (['-', ..] or "(nil)") && (replies[i + 1].Text != "0" || command[..4] is not ("SMOV" or "COPY")))];
        using var log = new ImportLog(TextWriter.Null, TextWriter.Null);
        var (options, random) = (new ImportOptions(new DatabaseMap([]), log, default), new Random(seed));
        var cluster = new TargetCluster(Address, "--into", log, default);
        for (long offset = 0; offset < sent.Length;)
        {
            using var claim = new ImportClaim(cluster, options, _ => true);
            using var lane = new Lane(claim, ImportClaim.FirstLane);
            var replay = new CommandReplay(lane, options);
            long end = Math.Min(sent.Length, offset + random.Next(1, 20));
            for (offset = lane.Shards.Min(shard => shard.Note.Offset); offset < end;)
            {
                var command = new ArgumentList();
                foreach (string word in sent[offset++].Split(' ')) command.Add(Encoding.ASCII.GetBytes(word));
                replay.Run(DataCommands.Find(command.Arguments[0]), command.Arguments, new SourcePosition { Offset = offset });
            }

            // This batch races with the next claim.
            lane.Shards[random.Next(lane.Shards.Length)].Send();
            if (offset == sent.Length) lane.Drain();
        }

        var databases = (await ContentsAsync()).ToLookup(line => line[0], line => line[1..]);
        Assert.InRange(databases['1'].Count(), hasQueues ? 4 : 20, 40);
        Contents.AssertEqual([.. databases['1']], [.. databases['0']]);
    }

    [Fact]
    public async Task A_full_cluster_refuses_the_keys_of_an_import_but_lets_it_finish()
    {
        await RunAsync("SELECT 1", "SET a 1", "CONFIG SET maxmemory 1");
        await ImportAsync(1, $"SET 'b' has failed: {MemoryRules.Full} Up to", AppendOnlyFile("SELECT 2", "DEL b", "SET b 1"));
        await ImportAsync(0, "ended the import", "--finish");
    }

    [Fact]
    public async Task An_evicting_policy_refuses_an_import_before_anything_is_deleted()
    {
        await RunAsync("SET a 1");
        await ExportAsync("redis-8");
        await RunAsync("SET a 2", "CONFIG SET maxmemory-policy allkeys-lru");
        await ImportAsync(1, "set maxmemory-policy to noeviction", Exported, "--replace");
        await ImportAsync(1, "set maxmemory-policy to noeviction", Exported, "--flush");
        Assert.Equal("2", await RunAsync("GET a"));
        await ImportAsync(0, "no move was unfinished", "--finish");
    }

    [Fact]
    public async Task An_eviction_between_two_batches_fails_the_import_although_the_policy_is_gone()
    {
        await ImportAsync(1, "BGREWRITEAOF, and import again", AppendOnlyFile("INCR a", "LPUSH a x"));
        await EvictAllAsync();
        await ImportAsync(1, "keys were evicted", "--finish");
        await ImportAsync(0, "imported", AppendOnlyFile("INCR a"));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData("BITOP NAND d a", "an option of the command BITOP"), InlineData("SET d 1 SOON", "an option of the command SET")]
    [InlineData("ZUNIONSTORE d 1 z AGGREGATE MEAN", "an option"), InlineData("SORT l BY w* STORE d", "--db 0:1")]
    [InlineData("PEXPIREAT a 5 SOON", "an option"), InlineData("SORT l GET {*} STORE d", "--db 0:1")]
    public async Task Refused_options_are_found_before_anything_is_written(string command, string cause)
    {
        string file = AppendOnlyFile("SET a 1", command, "SORT l BY {t}* STORE {t}", "SELECT 1", "SORT l BY w* STORE d", "SET b 1");
        await ExpectAsync(1, cause, "import", file, "--dry-run");
        await ImportAsync(1, "Nothing was imported", file);
        await ImportAsync(0, "and 4 commands", file, "--flush", "--partial");
        Assert.Equal(["0 a -1 '1'", "1 b -1 '1'"], await ContentsAsync());
    }

    [Fact]
    [Trait("Platform", "Linux")]
    public async Task An_export_follows_a_link_and_refuses_a_special_file()
    {
        string real = Path.Combine(Files.Path, "real"), pipe = Path.Combine(Files.Path, "pipe");
        File.WriteAllText(real, "old");
        new FileInfo(real).IsReadOnly = true;
        var mode = new FileInfo(real).UnixFileMode;
        File.CreateSymbolicLink(Exported, "real");
        await ExportAsync("redis-8");
        Assert.Equal(("real", mode), (new FileInfo(Exported).LinkTarget, new FileInfo(real).UnixFileMode));
        Assert.StartsWith("REDIS", File.ReadAllText(real));
        using var maker = System.Diagnostics.Process.Start("mkfifo", [pipe]);
        await maker.WaitForExitAsync();
        await ExpectAsync(2, "an ordinary file", "export", pipe, "--at", Address, "--replace");
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_move_is_copied_again_after_an_eviction_and_on_request_after_a_refused_command()
    {
        using var source = await RedisServer.StartAsync("redis-8.8");
        await source.RunAsync("RPUSH l 1 2", "MSET w1 2 w2 1");
        await FollowAsync("set maxmemory-policy to noeviction", async () =>
        {
            await RunAsync("CONFIG SET maxmemory-policy allkeys-lru");
            await source.RunAsync("INCR w1");
        });
        await EvictAllAsync();
        await FollowAsync("copying again: keys may have been evicted", () => source.RunAsync("SORT l BY w* STORE sorted"));
        await ImportAsync(1, "add --flush for a new copy", source.Url);
        await ImportAsync(0, "copying again", source.Url, "--flush");
        Contents.AssertEqual(await ContentsAsync(source.Port), await ContentsAsync());

        async Task FollowAsync(string text, Func<Task> disturb)
        {
            var following = ImportAsync(1, text, source.Url, "--follow");
            await AcknowledgedAsync(source, following);
            await disturb();
            await following;
        }
    }

    [Fact, Trait("Tier", "2")]
    public async Task Every_operator_of_BITOP_and_AGGREGATE_COUNT_answer_as_in_Redis_8()
    {
        using var source = await RedisServer.StartAsync("redis-8.8");
        string[] templates =
        [
            "SETRANGE s# ## x#y#", "SETRANGE s# 1## #", "SET s# ##", "GET d#", "ZADD z# # m#", "SADD t# m#", "BITOP diff1 d# s#",
            "ZUNION 3 z# z# t# WEIGHTS # 2 0.5 AGGREGATE COUNT WITHSCORES", "ZINTER 2 z# z# AGGREGATE COUNT WITHSCORES",
            .. "AND OR XOR DIFF DIFF1 ANDOR ONE".Split(' ').Select(name => $"BITOP {name} d### s# s# s#"), "BITOP NOT d# s#",
        ];
        string[] commands = ["SELECT 1", .. SampleData.Draw(1, 400, templates)];
        var (expected, actual) = (await source.RunAsync(commands), await Contents.RunAsync(Port, commands));
        Assert.Equal(expected.Select(reply => $"{reply}"), actual.Select(reply => $"{reply}"));
        Contents.AssertEqual(await ContentsAsync(source.Port), await ContentsAsync());
    }

    [Fact]
    public async Task The_steps_of_a_batch_need_their_user_s_permissions()
    {
        string[] signIn = ["ACL SETUSER mover on nopass +@all ~{a}*", "AUTH mover x", "IMPORT.CLAIM {a} t"];
        Assert.Contains("no permission", await RunAsync([.. signIn, "IMPORT.APPLY {a} t 0 0 1  \0\0\x02\0\0\0 INCR a"]));
        Assert.Equal("1", await RunAsync([.. signIn, "IMPORT.APPLY {a} t 0 0 1  \0\0\x02\0\0\0 INCR {a}", "GET {a}"]));
    }

    [Fact, Trait("Tier", "2"), Trait("Data", "rdb")]
    public async Task Each_file_of_the_outside_set_gives_what_Redis_loads_from_it_and_so_does_its_export()
    {
        string[] files = Directory.GetFiles(OutsideData.PathOf("rdb"), "*.rdb");
        Assert.NotEmpty(files);
        foreach (string file in files)
        {
            var (release, format) = File.ReadAllBytes(file) switch
            {
                [(byte)'V', ..] => ("valkey-9", "valkey-9"),
                [_, _, _, _, _, _, _, (byte)'0', ..] => ("redis-7.0", "redis-7.0"),
                _ => ("redis-8.8", "redis-8"),
            };
            using var source = await RedisServer.StartAsync(release, file);
            await GoesInAndOutAsync(source, file, release, format);
        }
    }

    [Theory, MemberData(nameof(Releases)), Trait("Tier", "2")]
    public async Task The_files_and_payloads_of_a_real_server_go_in_and_out_with_equal_content(string release, string format)
    {
        using var source = await RedisServer.StartAsync(release, null, "--appendonly", "yes", "--appendfsync", "always");
        await source.RunAsync(
            [.. SampleData.AllTypes(), "XADD once IDMP p 1 * f v", "XNACK stream3 g FAIL IDS 1 3-1", "BGREWRITEAOF"]);
        await Poll.UntilAsync("the rewrite ends", async () =>
            (await source.RunAsync("INFO"))[0].Text.Contains("aof_rewrite_in_progress:0") ? null : "running");
        await source.RunAsync([.. SampleData.Draw(1, 500, [.. SampleData.Replicated, .. SampleData.Rewritten]), "SAVE"]);
        await GoesInAndOutAsync(source, source.PathOf(release == "redis-6.2" ? "appendonly.aof" : "appendonlydir"), release, format);
        string[] expected = await GoesInAndOutAsync(source, source.PathOf("dump.rdb"), release, format);

        if (release == "redis-7.0")
        {
            await ExpectAsync(0, "exported", "export", Exported, "--at", Address, "--replace");
            using var valkey = await RedisServer.StartAsync("valkey-9", Exported);
            Contents.AssertEqual(expected, await ContentsAsync(valkey.Port));
        }

        using var there = Scenarios.Harness.RespClient.Connect(source.Port);
        using var here = Scenarios.Harness.RespClient.Connect(Port);
        foreach (string key in "list set numbers hash counted stream timed".Split(' ').SelectMany(name => new[] { name + 3, name + 2500 }))
        {
            Assert.Equal("OK", $"{await here.CallAsync("RESTORE-ASKING", key, "0", (await there.CallAsync("DUMP", key)).Text, "REPLACE")}");
            bool goesBack = (await there.CallAsync("RESTORE", key, "0", (await here.CallAsync("DUMP", key)).Text, "REPLACE")).IsOk;
            Assert.Equal((key, (release, key[..3]) is not (("redis-6.2", "str") or ("redis-8.8", "tim"))), (key, goesBack));
        }

        Contents.AssertEqual(expected, await ContentsAsync(source.Port, release));
    }

    [Theory, InlineData("redis-6.2"), InlineData("redis-7.0"), InlineData("redis-8.8"), InlineData("valkey-9"), Trait("Tier", "2")]
    public async Task What_a_real_server_sends_to_its_replicas_keeps_the_cluster_equal_across_broken_connections(string release)
    {
        using var source = await RedisServer.StartAsync(release);
        await source.RunAsync(SampleData.AllTypes());
        var following = ImportAsync(1, "another import has taken over", source.Url, "--follow");
        for (int seed = 0; seed < 3; seed++)
        {
            await AcknowledgedAsync(source, following);
            string[] commands = SampleData.Draw(seed, 400, [.. SampleData.Replicated, .. SampleData.Rewritten]);
            string[] transaction = ["MULTI", .. SampleData.Draw(seed, 50, SampleData.Replicated), "EXEC"];
            await source.RunAsync(["FUNCTION FLUSH", $"SELECT {seed % 2}", .. transaction, .. commands]);
            await source.RunAsync("SELECT 3", "FLUSHDB", SampleData.Library, "SETEX brief 1000 1", "CLIENT KILL TYPE replica");
        }

        await ImportAsync(0, "resuming", source.Url);
        Assert.Contains("sync_full:1\r", (await source.RunAsync("INFO"))[0].Text);
        Contents.AssertEqual(await ContentsAsync(source.Port, release), await ContentsAsync(Port, release));
        await ImportAsync(0, "no differences", source.Url, "--verify");
        await source.RunAsync("INCR mark");
        await following;
    }

    private async Task EvictAllAsync()
    {
        await RunAsync("CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru");
        await Poll.UntilAsync("all keys are evicted", async () => await RunAsync("DBSIZE") == "0" ? null : "some are left");
        await RunAsync("CONFIG SET maxmemory 0 maxmemory-policy noeviction");
    }

    private async Task<string[]> GoesInAndOutAsync(RedisServer source, string file, string release, string format)
    {
        await InitializeAsync();
        await ImportAsync(0, "imported", file);
        string[] expected = await ContentsAsync(source.Port, release);
        Contents.AssertEqual(expected, await ContentsAsync(Port, release));
        await ExportAsync(format);
        using var back = await RedisServer.StartAsync(release, Exported, "--sanitize-dump-payload", "yes");
        Contents.AssertEqual(expected, await ContentsAsync(back.Port, release));
        return expected;
    }

    private sealed class Interrupting(Action betweenParts) : KeySink
    {
        public ValueEncoder Value { get; } = new();

        public override IValueSink Begin(scoped in KeyHeader key)
        {
            Value.Begin(DumpType.List);
            return Value;
        }

        public override void EndPart() => betweenParts();
    }
}
