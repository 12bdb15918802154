using System.Buffers.Binary;
using System.Net;
using System.Reflection;
using System.Text.RegularExpressions;
using Cluster.Platform.Checksums;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Cluster.Scenarios.Sqlite;
using Cluster.Storage.State;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>Each test provokes the alarms that it names, does what their remedies say, and sees all alarms end.</summary>
public sealed class AlarmScenarios : IDisposable
{
    /// <summary>The trait that names the alarms of a test, also in other classes.</summary>
    internal const string Alarms = "Alarms";

    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact, Trait("Tier", "2")]
    public async Task Every_kind_of_alarm_that_a_node_lists_has_a_scenario()
    {
        using var node = await AloneAsync();
        var kinds = Regex.Matches((await node.HttpAsync("/metrics")).Text, "cluster_alarms{kind=\"(.+)\"}")
            .Select(kind => kind.Groups[1].Value);
        var tested = GetType().Assembly.GetExportedTypes().SelectMany(type => type.GetMethods())
            .SelectMany(CustomAttributeData.GetCustomAttributes)
            .SelectMany(trait => trait.ConstructorArguments is [{ Value: Alarms }, { Value: string names }] ? names.Split(' ') : []);
        Assert.Equal(kinds.Order(), tested.Distinct().Order());
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "node-down replica-out")]
    public async Task A_dead_node_is_started_or_else_replaced_by_a_new_one()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        await nodes[2].KillAsync();
        await nodes[0].AlarmAsync("replica-out", "Start node-3");
        await nodes[2].StartAsync();
        await nodes[0].IsHealthyAsync();

        await nodes[2].KillAsync();
        var alarm = await nodes[0].AlarmAsync("node-down", "add a node");
        Assert.Contains($"ALARM {alarm.Text}\n      {alarm.Remedy}", await nodes[0].RunAsync("status", exitCode: 1));
        using var added = await AloneAsync(cluster.SeedNodes);
        await nodes[0].FollowAsync(alarm.Remedy);
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "node-down")]
    public async Task One_of_five_nodes_is_removed_without_a_new_one()
    {
        using var cluster = new GrowingCluster(5);
        var nodes = await cluster.StartHealthyAsync();
        await nodes[4].KillAsync();
        await nodes[0].FollowAsync((await nodes[0].AlarmAsync("node-down", "good, run `cluster drain")).Remedy);
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "no-leader not-ready")]
    public async Task After_the_loss_of_two_disks_the_survivor_is_recovered_and_admits_the_empty_nodes()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        foreach (var lost in nodes[1..]) await lost.KillAsync();
        foreach (var lost in nodes[1..]) Directory.Delete(lost.Folder, recursive: true);
        nodes[1].Start();
        await nodes[1].AlarmAsync("not-ready", "follow the alarms of a member");
        var alarm = await nodes[0].AlarmAsync("no-leader", "stop all other nodes");
        await nodes[0].ProbeAsync("readable");
        foreach (var node in nodes[..2]) await node.StopAsync();
        await nodes[0].FollowAsync(alarm.Remedy, " --accept-loss");
        await cluster.StartHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "few-copies")]
    public async Task Missing_copies_are_brought_back_or_accepted()
    {
        using var cluster = new ThreeNodes();
        var node = (await cluster.StartHealthyAsync())[0];
        await node.SendAsync("CLUSTER", "REMOVEVOTER", "0", "node-3");
        await node.FollowAsync((await node.AlarmAsync("few-copies", "rebalance")).Remedy);
        await node.IsHealthyAsync();
        await node.RunAsync("drain node-3 --lose-copies");
        await node.FollowAsync((await node.AlarmAsync("few-copies", "--cancel")).Remedy);
        await node.IsHealthyAsync();
        await node.RunAsync("drain node-3 --lose-copies");
        await node.AlarmAsync("few-copies", "`CLUSTER REPLICAS 2`");
        await node.SendAsync("CLUSTER", "REPLICAS", "2");
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "cut-link disk-full")]
    public async Task A_cut_link_is_repaired_and_a_full_disk_gets_room()
    {
        using var cluster = new FaultyCluster(3);
        var nodes = await cluster.StartHealthyAsync();
        cluster.Network.Cut(CutKind.Silent, [1], [2]);
        await nodes[1].AlarmAsync("cut-link", "between node-2 and node-3");
        Assert.DoesNotMatch("unreachable|no answer", await nodes[1].RunAsync("status", exitCode: 1));
        cluster.Network.Heal();
        await nodes[1].IsHealthyAsync();

        cluster.Disk.Fill(leave: 512 << 10);
        await nodes[0].AlarmAsync("disk-full", $"Free some space for {cluster.OnDisk.Folder} on node-3");
        cluster.Disk.Empty();
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "disk-unfit")]
    public async Task An_idle_leader_whose_disk_hangs_hands_over_its_shards_until_the_disk_works_again()
    {
        using var cluster = new FaultyCluster(3, "cluster.balance-leaders-after=0s");
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", "node-3");
        cluster.Disk.Freeze();
        await nodes[0].AlarmAsync("disk-unfit", $"Check the disk of {cluster.OnDisk.Folder} on node-3");
        await Poll.UntilAsync("others lead", async () => (await nodes[0].TopologyAsync()).NotLedBy(["node-1", "node-2"]), Poll.Seldom);
        await nodes[2].ProbeAsync("serving", status: 503);
        cluster.Disk.Thaw();
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "database bucket")]
    public async Task Copies_of_a_database_and_a_bucket_follow_again_once_their_folders_have_room()
    {
        using var cluster = new ThreeNodes(SqliteApi.Setting);
        var nodes = cluster.All;
        using var buckets = new SmallDisk(Path.Combine(nodes[2].Folder, "buckets"), 32 << 20);
        using var databases = new SmallDisk(Path.Combine(nodes[2].Folder, "sqlite"), 32 << 20);
        await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("CLUSTER", "TRANSFER", "0", "node-1");
        await nodes[0].HttpAsync("/api/buckets/b/documents", "POST", "{}");
        await nodes[2].HttpAsync("/api/buckets/b/documents");
        await Poll.UntilAsync("node-1 writes", async () => await SqliteApi.FindWriterAsync(nodes[..1]) is null ? "not yet" : null);
        buckets.Fill(leave: 512 << 10);
        databases.Fill(leave: 512 << 10);
        await nodes[0].HttpAsync("/api/buckets/b/documents", "POST", $$"""{"text": "{{new string('x', 3 << 20)}}"}""");
        await SqliteApi.WriteAsync(nodes[..1], "CREATE TABLE IF NOT EXISTS t AS SELECT randomblob(3000000)");
        await nodes[0].AlarmAsync("database", "on node-3");
        await nodes[0].AlarmAsync("bucket", "on node-3");
        buckets.Empty();
        databases.Empty();
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "clock certificate-expires certificate-untrusted")]
    public async Task A_clock_is_set_and_certificates_are_replaced()
    {
        Certificates.Issue(PathOf("ours"), days: 2);
        Certificates.Issue(PathOf("foreign"), days: 90);
        using var cluster = new ThreeNodes($"cluster.tls.certificate={PathOf("ours/node.pem")}");
        var (nodes, clock) = (cluster.All, new WallClock(cluster.All[2], _folder.Path));
        foreach (var node in nodes) node.Variables["SSL_CERT_FILE"] = PathOf("ours/authority.pem");
        foreach (var node in nodes) node.OwnDefinitions.Add(Certificates.SeedNodes([.. nodes.Select(seed => seed.RemotingPort)]));
        await cluster.StartAsync();
        await cluster.AreMembersAsync();
        await nodes[0].AlarmAsync("certificate-expires", "Replace");
        File.Move(PathOf("foreign/node.pem"), PathOf("ours/node.pem"), overwrite: true);
        await nodes[0].AlarmAsync("certificate-untrusted", "Replace");
        Certificates.Issue(PathOf("ours"), days: 90);
        await nodes[0].IsHealthyAsync();

        clock.Set(3600);
        await nodes[0].AlarmAsync("clock", "Set the clock of node-3");
        clock.Set(0);
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "diverged records-lost")]
    public async Task A_diverged_replica_is_moved_away_and_the_loss_of_two_replicas_is_accepted()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        await nodes[2].StopAsync();
        string golden = Repository.Path($"tests/fixtures/divergence-mark-v1/{DivergenceMark.FileName}");
        File.Copy(golden, Path.Combine(ShardOf(nodes[2]), DivergenceMark.FileName));
        await nodes[2].StartAsync();
        await nodes[0].AlarmAsync("diverged", "Stop node-3, move the shard's folder");
        await nodes[2].StopAsync();
        Directory.Move(ShardOf(nodes[2]), PathOf("kept"));
        await nodes[2].StartAsync();
        await nodes[0].IsHealthyAsync();

        foreach (var node in nodes) await node.KillAsync();
        foreach (var node in nodes[1..]) Directory.Delete(ShardOf(node), recursive: true);
        await cluster.StartAsync();
        var alarm = await nodes[0].AlarmAsync("records-lost", "on node-1");
        await nodes[0].StopAsync();
        await nodes[0].FollowAsync(alarm.Text);
        await nodes[0].StartAsync();
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "replica-stopped")]
    public async Task A_stopped_replica_runs_again_once_the_cause_in_its_log_is_fixed()
    {
        using var node = await AloneAsync();
        await node.StopAsync();
        Directory.Move(ShardOf(node), PathOf("away"));
        await node.StartAsync();
        await node.AlarmAsync("replica-stopped", "the log of one");
        Assert.NotEmpty(node.Log.Find(0, "bring the folder back"));
        await node.StopAsync();
        Directory.Move(PathOf("away"), ShardOf(node));
        await node.StartAsync();
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "damaged merge-failed")]
    public async Task A_damaged_key_is_deleted_and_what_blocks_a_merge_is_removed()
    {
        using var node = await AloneAsync(
            "cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB", "cluster.scrub.interval=1s", "cluster.wal-keep-bytes=0");
        await node.SendAsync("SET", "balance", "1000000017");
        await FillAsync(node, 80); // Otherwise the record is still in memory, and repairs the file.
        string segment = Directory.GetFiles(ShardOf(node), "wal-*.seg").Min()!;
        using (var file = File.OpenHandle(segment, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            RandomAccess.Write(file, new byte[4], File.ReadAllBytes(segment).AsSpan().IndexOf("1000000017"u8));
        await node.AlarmAsync("damaged", "delete the keys");
        await node.SendAsync("DEL", "balance");
        await node.IsHealthyAsync();

        var obstacle = Directory.CreateDirectory(Path.Combine(ShardOf(node), "shard.manifest.tmp"));
        for (int round = 0; round < 3; round++) await FillAsync(node, 80);
        await node.AlarmAsync("merge-failed", "restart");
        obstacle.Delete();
        await node.StopAsync();
        await node.StartAsync();
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "memory")]
    public async Task Deleting_keys_frees_the_memory()
    {
        using var node = await AloneAsync("cluster.memory-limit=256MiB");
        using var client = node.Connect();
        for (int batch = 0; batch < 10_000; batch++)
            if (!(await client.CallAsync(["MSET", .. Enumerable.Range(0, 4_000).Select(i => $"{batch}:{i}")])).IsOk) break;
        await node.AlarmAsync("memory", "Delete keys");
        await node.SendAsync("FLUSHALL");
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "archive writes-stopped heartbeat")]
    public async Task The_store_and_the_monitor_each_have_their_own_remedy()
    {
        string url = $"http://127.0.0.1:{Ports.Take()}/";
        using var node = new Member(
            "one", PathOf("one"), 0, $"cluster.archive.url={PathOf("mount/archive")}", $"cluster.archive.heartbeat-url={url}",
            "cluster.archive.max-behind-bytes=1MiB", "cluster.segment-bytes=64KiB");
        var mount = new ArchiveMount(PathOf("mount"));
        await mount.StartWithoutAsync(node);
        await node.AlarmAsync("archive", PathOf("mount"));
        await FillAsync(node, 8);
        var alarm = await node.AlarmAsync("writes-stopped", PathOf("mount"));
        mount.Return();
        await node.FollowAsync(alarm.Remedy);

        await node.AlarmAsync("heartbeat", "Fix the monitor");
        await node.RunAsync("archive status");
        using var monitor = new HttpListener { Prefixes = { url } };
        monitor.Start();
        (await monitor.GetContextAsync().WaitAsync(Poll.Patience)).Response.Close();
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "unrestorable test-restore archive-off")]
    public async Task An_unreadable_object_is_deleted_and_an_archive_that_is_off_frees_its_log()
    {
        using var node = await AloneAsync("cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB", "cluster.wal-keep-bytes=1MiB");
        await node.ConfigureAsync("cluster.archive.url", PathOf("archive"));
        await node.ConfigureAsync("cluster.archive.check-interval", "1s");
        await node.ConfigureAsync("cluster.archive.test-restore-interval", "1s");
        await node.StopAsync();
        await node.StartAsync();
        string[] leases = [];
        await Poll.UntilAsync("it archives", () => Directory.Exists(PathOf("archive"))
            && (leases = Directory.GetDirectories(PathOf("archive"), "leases", SearchOption.AllDirectories)) is not []);
        string unreadable = Path.Combine(leases[0], "..", "notes.side");
        await File.WriteAllTextAsync(unreadable, "no side object");
        Assert.Contains("notes.side", (await node.AlarmAsync("unrestorable", "delete those that are unreadable")).Text);
        await node.AlarmAsync("test-restore", "archive verify");
        await node.RunAsync("archive status", exitCode: 1);
        File.Delete(unreadable);
        await node.IsHealthyAsync();
        Assert.Matches("backup: restorable to .*; contents .*; test restore 2", await node.RunAsync("status"));

        await node.ConfigureAsync("cluster.archive.test-restore-interval", "0s");
        await node.ConfigureAsync("cluster.archive.url", "");
        await node.StopAsync();
        await node.StartAsync();
        for (int round = 0; round < 20; round++) await FillAsync(node, 4);
        await node.FollowAsync((await node.AlarmAsync("archive-off", "slot drop archive")).Remedy);
        await node.IsHealthyAsync();
        await Poll.UntilAsync("the log is freed", () => Directory.GetFiles(ShardOf(node), "wal-*.seg").Length < 10);
        await Poll.UntilAsync("the meta shard follows", () => node.Log.Find(0, "slot archive dropped").Length == 2);
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "writes-lost")]
    public async Task A_single_node_that_has_lost_its_shared_wal_after_a_reboot_says_so_until_the_named_file_is_deleted()
    {
        using var node = await AloneAsync("cluster.shards=4");
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async writer =>
        {
            using var client = node.Connect();
            for (int i = 0; i < 100; i++) await client.AnswerAsync("SET", $"{writer}:{i}", "v");
        }));
        await node.KillAsync();
        Directory.Delete(Path.Combine(node.Folder, "shared-wal"), recursive: true);
        foreach (string shard in Directory.GetDirectories(node.Folder, "shard-*")) ChangeBootId(Path.Combine(shard, "shard.state"));
        await node.StartAsync();
        await node.StopAsync();

        await node.StartAsync();
        string mark = Path.Combine(node.Folder, "node.lost-writes");
        await node.AlarmAsync("writes-lost", $"delete {mark}");
        File.Delete(mark);
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "settings"), Trait("Needs", "releases")]
    public async Task A_node_that_lacks_a_protection_of_the_others_is_given_it_and_restarted()
    {
        using var cluster = new ThreeNodes(Member.OlderDefaults, "cluster.shards=1");
        await cluster.FoundByLastReleaseAsync();
        cluster.All[2].OwnDefinitions.Add("cluster.fsync=os");
        await cluster.StartAsync();
        await cluster.All[0].AlarmAsync("settings", "Give node-3 cluster.fsync = always");
        await cluster.All[2].StopAsync();
        cluster.All[2].OwnDefinitions.Clear();
        await cluster.All[2].StartAsync();
        await cluster.All[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "file failure")]
    public async Task A_file_that_would_fail_the_next_start_is_corrected_and_failing_work_is_repeated()
    {
        string users = PathOf("users.acl"), obstacle = Path.Combine(PathOf("one"), "clock.state.tmp");
        await File.WriteAllTextAsync(users, "user default on nopass ~* &* +@all");
        using var node = await AloneAsync($"cluster.resp.acl-file={users}");
        await File.WriteAllTextAsync(users, "user default on nopass ~* &* +@reed");
        Assert.Contains("+@reed", (await node.AlarmAsync("file", "Correct that file")).Text);
        File.Delete(users);
        await Poll.UntilAsync("the alarm names the loss", async () =>
            (await node.AlarmAsync("file", "Correct that file")).Text is var text && text.Contains("is missing") ? null : text);
        await File.WriteAllTextAsync(users, "user default on nopass ~* &* +@all");
        await node.IsHealthyAsync();

        await node.StopAsync();
        Directory.CreateDirectory(obstacle);
        await node.StartAsync();
        Assert.Contains("clock.state", (await node.AlarmAsync("failure", "tries again")).Text);
        Directory.Delete(obstacle);
        await node.IsHealthyAsync();
    }

    [Theory, Trait("Tier", "3"), Trait(Alarms, "slot-at-risk slot-lost")]
    [InlineData("slot-at-risk", 80)]
    [InlineData("slot-lost", 120)]
    public async Task An_abandoned_slot_is_dropped(string kind, int records)
    {
        using var node = await AloneAsync();
        await node.RunAsync("slot create feed --max-records 100");
        for (int i = 0; i < records; i++) await node.SendAsync("INCR", "n");
        await node.FollowAsync((await node.AlarmAsync(kind, "drop feed")).Remedy);
        await node.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3"), Trait(Alarms, "long-command")]
    public async Task A_script_that_holds_the_shard_is_named_and_killed_and_the_node_keeps_serving()
    {
        using var node = await AloneAsync("cluster.command-time-limit=10m");
        using var client = node.Connect();
        var endless = client.CallAsync("EVAL", "redis.call('set', 'k', 'v') while true do end", "0");

        // A write of its key makes it run alone. The next one then waits.
        using var other = node.Connect();
        var held = Task.Run(async () =>
        {
            while (!endless.IsCompleted && (await other.CallAsync("SET", "k", "w")).IsOk) continue;
        });
        Assert.Contains("a long EVAL holds", (await node.AlarmAsync("long-command", "`SCRIPT KILL`")).Text);
        await node.ProbeAsync("serving");
        await node.SendAsync("SCRIPT", "KILL");
        Assert.Contains("Script killed", (await endless).Text);
        await held;
        await node.IsHealthyAsync();
    }

    private static string ShardOf(Member node) => Path.Combine(node.Folder, "shard-0000");

    /// <summary>In both copies, as docs/formats/state-files.md lays them out. The next start then follows a reboot.</summary>
    private static void ChangeBootId(string file)
    {
        byte[] bytes = File.ReadAllBytes(file);
        foreach (int copy in (int[])[0, 4096])
        {
            bytes[copy + 40] ^= 1;
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(copy + 4), Crc32C.Compute(bytes.AsSpan(copy + 8, 120)));
        }

        File.WriteAllBytes(file, bytes);
    }

    private static async Task FillAsync(Member node, int keys)
    {
        using var client = node.Connect();
        for (int i = 0; i < keys; i++) await client.CallAsync("SET", $"filler:{i}", new string('f', 300_000));
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private async Task<Member> AloneAsync(params string[] definitions)
    {
        var node = new Member("one", PathOf("one"), 0, definitions);
        await node.StartAsync();
        return node;
    }
}
