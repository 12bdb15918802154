using System.Collections;
using System.IO.Compression;
using Cluster.Commands.Dump;
using Cluster.Commands.Placement;
using Cluster.Commands.Protocol;
using Cluster.Node.Import;
using Cluster.Node.Import.Source;
using Cluster.Node.Tests.Support;
using Cluster.Node.Verbs.Administration;
using Cluster.Scenarios.Import;
using Xunit;
using Poll = Cluster.Scenarios.Harness.Poll;

namespace Cluster.Node.Tests.Import.Source;

/// <summary>Sources that refuse, migrate slots, wrap their files, or send what cannot come.</summary>
[Trait("Tier", "2"), Trait("Needs", "redis redis-releases valkey")]
public sealed class ImportSourceTests(RunningNode node) : MoveFixture(node)
{
    /// <summary>Two keys, each after a record of Redis Enterprise. The first expires.</summary>
    private static readonly byte[] Backup =
    [
        .. "REDIS0012"u8, 252, .. BitConverter.GetBytes(SampleData.Later), 107, 0x41, 5, 0, 1, (byte)'a', 1, (byte)'1',
        121, 5, 0, 1, (byte)'b', 1, (byte)'2', 255, .. new byte[8],
    ];

    [Theory, InlineData(0, false), InlineData(70_000, false), InlineData(0, true), InlineData(512, true)]
    public async Task The_backups_of_hosted_services_are_read(int padding, bool isPacked)
    {
        byte[] bytes = [.. Backup, .. new byte[padding]];
        File.WriteAllBytes(Exported, isPacked ? Packed(bytes) : bytes);
        await ImportAsync(0, "imported 2 keys", Exported);
        Assert.Equal([$"0 a {SampleData.Later} '1'", "0 b -1 '2'"], await ContentsAsync());
        await ImportAsync(0, "no differences", Exported, "--verify");
    }

    [Fact]
    public async Task Padding_and_compression_hide_no_damage()
    {
        byte[] packed = Packed(Backup), commands = File.ReadAllBytes(AppendOnlyFile("SET a 1"));
        byte[][] files = [[.. Backup, 0, .. commands], packed[..10], packed[..30], [.. packed[..^8], .. new byte[8]], Packed(commands)];
        foreach (byte[] file in files)
        {
            File.WriteAllBytes(Exported, file);
            await ImportAsync(1, "Nothing was imported", Exported);
        }
    }

    [Theory]
    [InlineData("SET a 1,SET a 5 SOON,INCR a,COPY a b,APPEND b x,INCR c", "0 a -1 '1',0 c -1 '1'")]
    [InlineData("SET a 5 SOON,SET b 5 SOON,DEL a,SET b 1,INCR a,INCR b", "0 a -1 '1',0 b -1 '2'")]
    [InlineData("SET a 5 SOON,FLUSHDB,INCR a", "0 a -1 '1'")]
    [InlineData("SELECT 1,SET a 5 SOON,SWAPDB 1 2,INCR a,SELECT 2,INCR a", "1 a -1 '1'")]
    [InlineData("SELECT 1,RPUSH l 1,SET w1 5 SOON,SORT l GET w* STORE d", "1 l -1 [1]")]
    [InlineData("SELECT 20,SET a 5,MOVE a 0,SELECT 0,INCR a,INCR b", "0 b -1 '1'")]
    [InlineData("MSET {a}2 1 b 1 c 1,BF.ADD a 1,RENAME a {a}2,RENAME {a}2 b,COPY b c REPLACE,SET c 2 XX", "0 c -1 '2'")]
    [InlineData("BF.ADD a 1,MSETEX 1 a 5 XX,INCR a", "0 a -1 '6'")]
    public async Task No_command_runs_on_a_key_that_differs_because_something_was_left_out(string commands, string contents)
    {
        await ImportAsync(0, "cannot come", AppendOnlyFile(commands.Split(',')), "--partial");
        Assert.Equal(contents.Split(','), await ContentsAsync());
    }

    [Theory, InlineData("SHUFFLE a b"), InlineData("SWAPDB 0 20"), InlineData("MULTI"), InlineData("CL.THROTTLE a 1 1 1")]
    public async Task No_later_file_is_imported_after_damage_or_a_command_that_may_have_changed_any_key(string command)
    {
        File.Move(AppendOnlyFile("INCR a", command, "INCR a"), Path.Combine(Files.Path, "first.aof"));
        AppendOnlyFile("INCR a");
        File.WriteAllText(Path.Combine(Files.Path, "a.manifest"), "file first.aof seq 1 type i\nfile appendonly.aof seq 2 type i\n");
        await ImportAsync(1, "What lies before that was imported", Files.Path, "--partial");
        Assert.Equal(["0 a -1 '1'"], await ContentsAsync());
    }

    [Fact]
    public async Task A_resumed_move_knows_what_was_left_out_and_takes_idempotent_entries()
    {
        using var source = await RedisServer.StartAsync("redis-8.8");
        await source.RunAsync("VADD v VALUES 1 1 e", "SET old 1", "RPUSH l 1 2");
        var following = ImportAsync(1, "another import has taken over", source.Url, "--follow", "--partial");
        await AcknowledgedAsync(source, following);
        await source.RunAsync("SORT l BY w* STORE sorted", "RPUSH sorted 3", "VADD v VALUES 1 2 f", "RENAME v old",
            "XADD s IDMP 1 2 MAXLEN ~ 5 LIMIT 9 * IDMP v", "XADD s IDMPAUTO p * f v", "XADD s IDMPAUTO p * f v");
        await AcknowledgedAsync(source, following);
        await ImportAsync(0, "out of date: 'sorted' of database 0", source.Url, "--partial");
        await source.RunAsync("DEL sorted old");
        await following;
        Contents.AssertEqual(await ContentsAsync(source.Port), await ContentsAsync());
    }

    [Theory]
    [InlineData(false, false, 2, "database 5 of the cluster has keys"), InlineData(true, false, 2, "both sides have functions")]
    [InlineData(false, true, 1, "another import has taken over"), InlineData(true, true, 1, "another import has taken over")]
    public async Task An_importer_that_meets_foreign_data_advises_a_flush_only_if_it_has_no_successor(
        bool isFunction, bool hasSuccessor, int code, string message)
    {
        using var source = await RedisServer.StartAsync("valkey-9", null, "--repl-ping-replica-period", "3600");
        var following = ImportAsync(code, message, source.Url, "--follow");
        await AcknowledgedAsync(source, following);
        if (hasSuccessor) await ImportAsync(0, "clients can switch now", source.Url);
        string[] write = isFunction ? [SampleData.Library] : ["SELECT 5", "SET k 1"];
        await RunAsync(write);
        await source.RunAsync(write);
        await following;
    }

    [Fact]
    public Task A_key_that_keeps_the_expiry_time_of_a_module_s_key_is_named() => ImportAsync(0, "'b': only the expiry time", "--partial",
        AppendOnlyFile("SET c 1 KEEPTTL", "BF.ADD a 1", $"PEXPIREAT a {SampleData.Later}", "RENAME a b", "SET b 1 KEEPTTL"));

    [Theory]
    [InlineData("valkey-9", false, false), InlineData("valkey-9", true, false), InlineData("valkey-9", false, true)]
    [InlineData("redis-8.8", false, false), InlineData("redis-8.8", true, false), InlineData("redis-8.8", false, true)]
    [InlineData("valkey-9", false, true, "-@dangerous")]
    public async Task A_slot_migration_loses_nothing_whether_it_finishes_or_is_cancelled(
        string release, bool precedesCopy, bool finishes, string lacking = "-config")
    {
        int bus = Ports.Take();
        using var giver = await StartMasterAsync(release, Ports.Take(), "0 8191");
        using var taker = await StartMasterAsync(release, bus, "8192 16383");
        await giver.RunAsync($"CLUSTER MEET 127.0.0.1 {taker.Port} {bus}");
        foreach (var master in (RedisServer[])[giver, taker]) await AnswersAsync(master, "CLUSTER INFO", "cluster_state:ok");
        // The key b has hash slot 3300.
        await giver.RunAsync(Enumerable.Range(0, 50).Select(i => $"RPUSH {{b}}{i} {i}"));
        await UserAsync(taker, lacking);
        string url = await UserAsync(giver, lacking);
        bool isValkey = release == "valkey-9";
        if (precedesCopy)
        {
            await MigrateAsync();
            await taker.RunAsync("SAVE");
            await ImportAsync(1, "and 49 more: its hash slot was still arriving", taker.PathOf("dump.rdb"));
        }

        var following = ImportAsync(1, "another import has taken over", url, "--follow");
        await ArriveAsync();
        if (!precedesCopy) await MigrateAsync();
        await giver.RunAsync("RPUSH {b}1 during");
        if (finishes) await giver.RunAsync(isValkey ? "DEBUG SLOTMIGRATION PREVENT-PAUSE 0" : "DEBUG ASM-FAILPOINT  ");
        else await (isValkey ? giver.RunAsync("CLUSTER CANCELSLOTMIGRATIONS") : taker.RunAsync("CLUSTER MIGRATION CANCEL ALL"));
        await AnswersAsync(finishes ? giver : taker, "INFO keyspace", "keys=1,");
        Assert.Equal("2", (await (finishes ? taker : giver).RunAsync("RPUSH {b}2 after"))[0].Text);
        await ArriveAsync();
        await ImportAsync(0, "clients can switch now", url);
        await ImportAsync(0, "52 keys: no differences", url, "--verify");
        Contents.AssertEqual(await Contents.OfAsync([giver.Port, taker.Port]), await ContentsAsync());
        await taker.RunAsync("INCR a");
        await following;

        async Task MigrateAsync()
        {
            string id = (await taker.RunAsync("CLUSTER MYID"))[0].Text;
            await giver.RunAsync(
                isValkey ? "DEBUG SLOTMIGRATION PREVENT-PAUSE 1" : "DEBUG ASM-FAILPOINT migrate-main-channel handoff-prep");
            if (isValkey) await giver.RunAsync($"CLUSTER MIGRATESLOTS SLOTSRANGE 3300 3300 NODE {id}");
            else await taker.RunAsync("CLUSTER MIGRATION IMPORT 3300 3300");
            await (isValkey ? AnswersAsync(taker, "CLUSTER COUNTKEYSINSLOT 3300", "50") : AnswersAsync(taker, "INFO keyspace", "keys=5"));
        }

        async Task ArriveAsync()
        {
            string marks = $"[{(await giver.RunAsync("INCR c"))[0]}, {(await taker.RunAsync("INCR a"))[0]}]";
            await Poll.UntilAsync("both writes arrive", async () =>
                following.IsCompleted || await RunAsync("MGET c a") == marks ? null : "not yet");
            if (following.IsCompleted) await following;
        }
    }

    [Fact]
    public void The_SETSLOT_that_Valkey_sends_to_its_replicas_is_no_obstacle()
    {
        using var sent = new MemoryStream(RespChannel.Encode(["CLUSTER", "SETSLOT", 1, "STABLE"]));
        var found = new Inventory();
        var reader = new CommandReader(new ByteSource(sent), found, new DatabaseMap([]), ShardMap.Initial(1), new BitArray(HashSlot.Count));
        Assert.Null(reader.Next());
        Assert.False(found.HasObstacles);
    }

    /// <summary>It does not listen at the name that it announces.</summary>
    private static async Task<RedisServer> StartMasterAsync(string release, int bus, string slots)
    {
        var master = await RedisServer.StartAsync(release, null, Contents.WordsOf(
            $"--cluster-enabled yes --cluster-port {bus} --enable-debug-command yes --cluster-announce-hostname 127.0.0.2"));
        await master.RunAsync($"CLUSTER ADDSLOTSRANGE {slots}");
        return master;
    }

    private static Task AnswersAsync(RedisServer server, string command, string part) =>
        Poll.UntilAsync(command, async () => $"{(await server.RunAsync(command))[0]}" is var reply && reply.Contains(part) ? null : reply);

    private static byte[] Packed(byte[] bytes)
    {
        using var packed = new MemoryStream();
        using (var packer = new GZipStream(packed, CompressionLevel.Optimal)) packer.Write(bytes);
        return packed.ToArray();
    }
}
