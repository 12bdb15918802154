using System.Globalization;
using System.Text;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>Bits flip and blocks are lost in the folders of real nodes.</summary>
[Trait("Tier", "3")]
public sealed class DamageScenarios(ITestOutputHelper output) : IDisposable
{
    /// <summary>A cached value hides the damage of its file.</summary>
    private const string SmallCache = "cluster.cache-size=1MiB";

    private static readonly string[] SmallFiles =
        ["cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB", "cluster.scrub.interval=1s", SmallCache];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Flips_in_all_folders_under_load_cause_no_wrong_reply_and_are_repaired()
    {
        var packages = (await DebianTool.PackagesAsync(Scale.Long ? 70_000 : 6_000)).DistinctBy(package => package.Item1).ToArray();
        var (versions, random, flips, reads, refusals) = (new int[packages.Length], new Random(1), 0, 0, 0);
        using var cluster = new ThreeNodes([.. SmallFiles, "cluster.merge.garbage-percent=20"]);
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        int[] all = [.. Enumerable.Range(0, packages.Length)];
        foreach (int[] some in all.Concat(all.Where(i => i % 3 == 0)).Chunk(500)) await WriteAsync(some);

        while (flips < (Scale.Long ? 1_000 : 100))
        {
            var load = WriteAsync([.. random.GetItems(all, 300).Distinct()]);
            for (int goal = flips + 10; flips < goal;) flips += TryFlip(cluster.All[flips % 3], random) ? 1 : 0;
            await load;
            await ReadAsync(random.GetItems(all, 2_000));
        }

        await IsCleanAsync(cluster.All);
        foreach (int[] some in all.Chunk(2_000)) await ReadAsync(some);
        long[] found = await SumsAsync(cluster.All, "cluster_storage_damage_found_total");
        output.WriteLine($"{packages.Length} packages, {flips} flips, {string.Join(" + ", found)} found, {reads} reads, {refusals} again");
        Assert.All(found, count => Assert.True(count > 0));
        await VerifyAsync(cluster.All);

        string ValueOf(int i) => $"{versions[i]} {packages[i].Item2}";

        async Task WriteAsync(int[] some)
        {
            foreach (int i in some) versions[i]++;
            var replies = await CallAsync([.. some.Select(i => new[] { "SET", packages[i].Item1, ValueOf(i) })]);
            Assert.All(replies, reply => Assert.True(reply.IsOk));
        }

        async Task ReadAsync(int[] some)
        {
            var replies = await CallAsync([.. some.Select(i => new[] { "GET", packages[i].Item1 })]);
            Assert.Equal(some.Select(ValueOf), replies.Select(reply => reply.Text));
            reads += some.Length;
        }

        // Only what a change of leaders causes is repeated. An error about damage fails the test.
        async Task<Reply[]> CallAsync(string[][] commands)
        {
            using var client = cluster.All[flips % 3].Connect();
            await client.SendAsync(commands);
            var replies = await client.ReceiveAsync(commands.Length);
            foreach (var (i, reply) in replies.Index().Where(pair => pair.Item.Kind == ReplyKind.Error))
            {
                Assert.DoesNotContain("MISCONF", reply.Text);
                (replies[i], refusals) = (await client.AnswerAsync(commands[i]), refusals + 1);
            }

            return replies;
        }
    }

    [Fact]
    public async Task A_cluster_in_which_no_replica_opens_comes_back_whole()
    {
        using var cluster = new ThreeNodes();
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        foreach (var node in cluster.All) await AskAsync(node, "SET", node.Name, $"value of {node.Name}");
        await cluster.IsWholeAsync();
        await VerifyAsync(cluster.All);

        foreach (var node in cluster.All) Destroy(node, $"value of {node.Name}");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();

        foreach (var node in cluster.All) Assert.Equal($"value of {node.Name}", await AskAsync(node, "GET", node.Name));
        await VerifyAsync(cluster.All);
    }

    [Fact]
    public async Task Commands_that_meet_damage_on_the_leader_get_the_values_of_the_other_replicas()
    {
        using var cluster = new ThreeNodes("cluster.scrub.bytes-per-second=0", SmallCache);
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        var leader = await cluster.LeaderOfMostAsync();
        await WriteAndDestroyAsync(leader);

        Assert.Equal(["1000000018", "ada@example.org", "script-value", "intact"], await AskAllAsync(leader));
        Assert.NotEqual([0], await SumsAsync([leader], "cluster_storage_damage_found_total"));
    }

    [Fact]
    public async Task Commands_that_meet_damage_on_a_node_alone_get_the_values_of_its_archive()
    {
        using var archive = new Folder();
        using var cluster = new GrowingCluster(nodes: 1, [.. SmallFiles, $"cluster.archive.url=\"{archive.Path}\""]);
        var node = cluster.All[0];
        await node.StartAsync();
        await WriteAndDestroyAsync(node, isArchived: true);

        Assert.Equal(["1000000018", "ada@example.org", "script-value", "intact"], await AskAllAsync(node));
        await VerifyAsync([node]);
    }

    [Theory]
    [InlineData("DEL balance mail scripted")]
    [InlineData("FLUSHDB")]
    public async Task A_node_alone_refuses_only_the_damaged_keys_and_heals_when_they_are_deleted(string deletion)
    {
        using var cluster = new GrowingCluster(nodes: 1, SmallFiles);
        var node = cluster.All[0];
        await node.StartAsync();
        await WriteAndDestroyAsync(node);

        string[] replies = await AskAllAsync(node);

        Assert.All(replies[..^1], reply => Assert.StartsWith("MISCONF the stored value is damaged", reply));
        Assert.Equal("intact", replies[^1]);
        Assert.Contains("files are damaged", await _http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/api/status"));
        await AskAsync(node, "MOVE", "other", "1");
        await AskAsync(node, deletion.Split(' '));
        await IsCleanAsync([node]);
        await VerifyAsync([node]);
    }

    [Fact]
    public async Task A_node_alone_heals_when_a_large_string_is_deleted_whose_batch_it_has_never_verified()
    {
        using var cluster = new GrowingCluster(nodes: 1, SmallFiles);
        var node = cluster.All[0];
        await node.StartAsync();
        await AskAsync(node, "SET", "photo", "pixels".PadLeft(100_000));
        for (int i = 0; i < 20; i++) await AskAsync(node, "SET", $"filler:{i}", new string('f', 300_000));
        string shard = Path.Combine(node.Folder, "shard-0000");
        await Poll.UntilAsync("hints are written", () => Directory.GetFiles(shard, "*.hint").Length > 2);
        await node.KillAsync();
        Destroy(node, "pixels");
        await node.StartAsync();

        Assert.Equal("1", await AskAsync(node, "DEL", "photo"));
        await IsCleanAsync([node]);
        await VerifyAsync([node]);
    }

    [Fact]
    public async Task Damage_on_all_replicas_heals_although_slots_retain_it_and_leaves_no_gap_in_the_archive()
    {
        using var archive = new Folder();
        using var cluster = new ThreeNodes("cluster.scrub.interval=1s", $"cluster.archive.url=\"{archive.Path}\"");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        var node = cluster.All[0];
        await AskAsync(node, "SET", "lost", "the lost value");
        for (int i = 0; i < 60; i++) await AskAsync(node, "SET", "filler", new string('f', 300_000));
        await ArchiveCommand.HasCaughtUpAsync(node);
        await AskAsync(node, "SET", "lost", "again");
        await cluster.IsWholeAsync();

        foreach (var each in cluster.All) each.Process!.Send(Signal.Stop);
        foreach (var each in cluster.All) Destroy(each, "the lost value");
        foreach (var each in cluster.All) each.Process!.Send(Signal.Continue);
        await IsCleanAsync(cluster.All);

        await ArchiveCommand.HasCaughtUpAsync(node);
        await VerifyAsync(cluster.All);
        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "verify", "--from", archive.Path);
        Assert.True(code == 0 && !text.Contains("never archived"), text);
    }

    [Fact]
    public async Task After_a_repair_that_loses_records_the_archive_restores_both_histories()
    {
        using var folder = new Folder();
        string url = Path.Combine(folder.Path, "archive");
        using var node = new Member("node-1", Path.Combine(folder.Path, "node"), 0, $"cluster.archive.url=\"{url}\"");
        await node.StartAsync();
        for (int i = 0; i < 20; i++) await AskAsync(node, "SET", "old", $"old value {i}.");
        string before = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffff}Z";
        await ArchiveCommand.SucceedsAsync("the moment is archived", node.Log, "restore", "--from", url, "--time", before, "--dry-run");
        await VerifyAsync([node]);
        string[] follow = ["follow", "--from", url, "--to", Path.Combine(folder.Path, "standby"), "--once"];
        Assert.Equal(0, (await ArchiveCommand.RunAsync(node.Log, follow)).Code);
        Destroy(node, "old value 5.");
        using var repair = NodeProcess.Start(node.Log, "repair", "--data", node.Folder, "--shard", "0");
        Assert.Equal(0, await repair.ExitCodeAsync());
        await node.StartAsync();
        for (int i = 0; i < 40; i++) await AskAsync(node, "SET", "new", $"new value {i}.");
        await ArchiveCommand.HasCaughtUpAsync(node);
        await VerifyAsync([node]);

        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "verify", "--from", url);
        Assert.True(code == 0 && text.Contains("lost archived records"), text);
        Assert.Contains("follow into an empty folder", (await ArchiveCommand.RunAsync(node.Log, follow)).Text);
        Assert.Equal(("old value 19.", "0"), await RestoredAsync("--time", before));
        Assert.Equal(("old value 4.", "1"), await RestoredAsync("--latest"));

        async Task<(string, string)> RestoredAsync(params string[] target)
        {
            using var restored = new Member("node-1", Path.Combine(folder.Path, target[0]), 0);
            var result = await ArchiveCommand.RunAsync(node.Log, ["restore", "--from", url, "--to", restored.Folder, .. target]);
            Assert.True(result.Code == 0, result.Text);
            await restored.StartAsync();
            return (await AskAsync(restored, "GET", "old"), await AskAsync(restored, "EXISTS", "new"));
        }
    }

    private static async Task<string> AskAsync(Member node, params string[] command)
    {
        using var client = node.Connect();
        return (await client.AnswerAsync(command)).Text;
    }

    /// <summary>Other writes push each value out of the buffer and into an extent of its own. Reads push it out of the cache.</summary>
    private static async Task WriteAndDestroyAsync(Member node, bool isArchived = false)
    {
        (string Key, string Value)[] pairs = [("balance", "1000000017"), ("mail", "ada@example.org"), ("scripted", "script-value")];
        string[] crowd = [.. Enumerable.Range(0, 80).Select(i => $"crowd:{i}")];
        foreach (string key in crowd) await AskAsync(node, "SET", key, new string('c', 60_000));
        foreach (var (key, value) in pairs.Append(("other", "intact")))
        {
            await AskAsync(node, "SET", key, value);
            for (int i = 0; i < 20; i++) await AskAsync(node, "SET", $"{key}:{i}", new string('f', 300_000));
        }

        foreach (string key in crowd) await AskAsync(node, "GET", key);
        if (isArchived) await ArchiveCommand.HasCaughtUpAsync(node);
        foreach (var (_, value) in pairs) Destroy(node, value);
    }

    /// <summary>One pipeline with a write, a read, a script that runs on a worker, and a read of an intact value.</summary>
    private static async Task<string[]> AskAllAsync(Member node)
    {
        const string Script = "for i = 1, 3000000 do end return redis.pcall('GET', KEYS[1])";
        using var client = node.Connect();
        await client.SendAsync([["INCR", "balance"], ["GET", "mail"], ["EVAL", Script, "1", "scripted"], ["GET", "other"]]);
        return [.. (await client.ReceiveAsync(4)).Select(reply => reply.Text)];
    }

    private static void Destroy(Member node, string text)
    {
        var (path, offset) = Directory.GetFiles(Path.Combine(node.Folder, "shard-0000"), "wal-*")
            .Select(path => (path, File.ReadAllBytes(path).AsSpan().IndexOf(Encoding.ASCII.GetBytes(text)))).Single(hit => hit.Item2 >= 0);
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, new byte[4], offset);
    }

    /// <summary>Most flips fall on any stored byte. Every tenth falls on any file, so that the small ones are hit too.</summary>
    private static bool TryFlip(Member node, Random random)
    {
        try
        {
            var files = new DirectoryInfo(node.Folder).GetFiles("*", SearchOption.AllDirectories)
                .Where(file => file.Extension is ".seg" or ".open" or ".dat" or ".sums" or ".hint" or ".manifest" or ".state")
                .Where(file => !file.FullName.Contains("/persistence/") && file.Length > 0).ToArray();
            long place = random.NextInt64(files.Sum(file => file.Length));
            var chosen = random.Next(10) == 0 ? files[random.Next(files.Length)] : files.First(file => (place -= file.Length) < 0);
            using var handle = File.OpenHandle(chosen.FullName, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            var bytes = new byte[chosen.Length];
            int written = bytes.AsSpan(0, RandomAccess.Read(handle, bytes, 0)).LastIndexOfAnyExcept((byte)0) + 1;
            int offset = random.Next(written);
            RandomAccess.Write(handle, [(byte)(bytes[offset] ^ (1 << random.Next(8)))], offset);
            return true;
        }
        catch (FileNotFoundException)
        {
            return false; // merged or sealed meanwhile
        }
    }

    private static async Task VerifyAsync(Member[] nodes)
    {
        foreach (var node in nodes) node.Process!.Send(Signal.Terminate);
        foreach (var node in nodes)
        {
            Assert.Equal(0, await node.Process!.ExitCodeAsync());
            using var verify = NodeProcess.Start(node.Log, "verify", "--data", node.Folder);
            Assert.True(await verify.ExitCodeAsync() == 0, string.Join('\n', verify.Output));
            Assert.Empty(Directory.GetDirectories(node.Folder, "*.evidence-*"));
        }
    }

    /// <summary>The scrub has read as much as twice the folder since the last flip, and nothing waits for its repair.</summary>
    private async Task IsCleanAsync(Member[] nodes)
    {
        long[] goals = [.. nodes.Select(_ => long.MaxValue)];
        await Poll.UntilAsync("the scrub has seen everything", async () =>
        {
            // Counting again from now is quicker if a merge has shrunk the folder.
            long[] sizes = await SumsAsync(nodes, "cluster_shard_log_bytes", "cluster_shard_data_bytes");
            long[] read = await SumsAsync(nodes, "cluster_scrub_bytes_total");
            goals = [.. goals.Select((goal, i) => Math.Min(goal, read[i] + 2 * sizes[i]))];
            return read.Zip(goals).All(node => node.First > node.Second) ? null : "it has not";
        }, Poll.Seldom);
        await Poll.UntilAsync("all damage is repaired", async () =>
            (await SumsAsync(nodes, "cluster_storage_damaged_ranges")).Sum() == 0
                ? null
                : string.Join("\n\n", nodes.Select(node => node.Log.Tail())), Poll.Seldom);
    }

    private Task<long[]> SumsAsync(Member[] nodes, params string[] metrics) => Task.WhenAll(nodes.Select(async node =>
        (await _http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics")).Split('\n').Select(line => line.Split('{', ' '))
        .Where(words => metrics.Contains(words[0])).Sum(words => long.Parse(words[^1], CultureInfo.InvariantCulture))));
}
