using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Health;

public sealed class LostDiskScenarios
{
    [Fact, Trait("Tier", "3")]
    public async Task A_first_node_without_seed_nodes_joins_its_cluster_with_an_empty_disk()
    {
        using var cluster = new GrowingCluster(3);
        var first = (await cluster.StartHealthyAsync())[0];
        await first.SendAsync("SET", "greeting", "hello");
        await first.KillAsync();
        Directory.Delete(first.Folder, recursive: true);
        await first.StartAsync();
        Assert.Equal("hello", await first.SendAsync("GET", "greeting"));
        await first.FollowAsync((await first.AlarmAsync("node-down", "good, run `cluster forget node-1~")).Remedy);
        await first.IsHealthyAsync();
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_first_node_that_has_founded_anew_while_its_cluster_was_off_gives_way_to_that_cluster()
    {
        using var cluster = new GrowingCluster(3);
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("SET", "greeting", "hello");
        foreach (var node in nodes) await node.KillAsync();
        Directory.Delete(nodes[0].Folder, recursive: true);
        await nodes[0].StartAsync();

        await Task.WhenAll(nodes[1].StartAsync(), nodes[2].StartAsync());
        Assert.Equal(2, await nodes[0].Process!.ExitCodeAsync());
        Assert.Contains(nodes[0].Process!.Errors, line => line.Contains("To join that cluster, move this folder away"));
        await nodes[1].ProbeAsync("ready");
        Assert.Equal("hello", await nodes[1].SendAsync("GET", "greeting"));
    }

    /// <summary>A node that could not record that it was given up starts as one that never heard of it.</summary>
    [Fact, Trait("Tier", "3")]
    public async Task A_node_without_a_record_that_it_was_given_up_serves_no_read_until_it_has_asked()
    {
        using var cluster = new ThreeNodes("cluster.shards=1", "cluster.max-staleness=1h");
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("SET", "greeting", "old");
        await cluster.IsWholeAsync();
        foreach (var node in nodes) await node.KillAsync();
        await nodes[0].RunAsync("unsafe-recover --data DIR --give-up node-2,node-3 --accept-loss");

        await nodes[2].StartAsync();
        using (var client = nodes[2].Connect())
        {
            await client.CallAsync("READONLY");
            Assert.StartsWith("LOADING", (await client.CallAsync("GET", "greeting")).Text);
        }

        await nodes[0].StartAsync();
        Assert.Equal(2, await nodes[2].Process!.ExitCodeAsync());
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_damaged_persistence_folder_is_set_aside_and_refilled_by_the_other_nodes()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].HttpAsync("/api/slots?maxBytes=123456789", "PUT");
        await nodes[0].HttpAsync("/api/slots/orders", "POST");
        await HasHistoryAsync();
        await nodes[2].StopAsync();
        string segment = Directory.GetFiles(Path.Combine(nodes[2].Folder, "persistence", "journal", "log"), "wal-*").Single();
        File.WriteAllBytes(segment, new byte[new FileInfo(segment).Length]);

        await nodes[2].StartAsync();
        await HasHistoryAsync();
        await nodes[2].IsHealthyAsync();
        Assert.Single(Directory.GetDirectories(nodes[2].Folder, "persistence.damaged-*"));
        await nodes[2].StopAsync();
        Assert.Matches("persistence/journal/log: LSN 1 to .*; ok", await nodes[2].RunAsync("verify --data DIR"));

        Task HasHistoryAsync() => Poll.UntilAsync("node-3 has the limits and the history", async () =>
            (await nodes[2].HttpAsync("/api/slots?view=history")).Text is var text && text.Contains("orders") && text.Contains("123456789")
                ? null
                : text, Poll.Seldom);
    }

    [Fact, Trait("Tier", "3")]
    public async Task A_copied_folder_links_with_nobody_although_the_others_answer_late()
    {
        using var cluster = new ThreeNodes();
        using var folder = new Folder();
        var nodes = await cluster.StartHealthyAsync();
        foreach (var node in nodes) node.Process!.Send(Signal.Stop);
        Shell.Run("cp", "-r", nodes[2].Folder + "/.", folder.Path);
        using var copy = new Member("node-3", folder.Path, 0, cluster.SeedNodes);
        await copy.StartAsync();
        foreach (var node in nodes) node.Process!.Send(Signal.Continue);
        Assert.Equal(2, await copy.Process!.ExitCodeAsync());
        Assert.Empty(copy.Log.Find(0, "linked with"));
        Assert.All(nodes, node => Assert.Empty(node.Log.Find(0, "is now at")));
        await nodes[0].IsHealthyAsync();
    }

    [Fact, Trait("Tier", "2")]
    public async Task After_a_restore_commands_choose_the_right_cluster_and_retention_ends_the_replaced_one()
    {
        using var folder = new Folder();
        string archive = Path.Combine(folder.Path, "archive");
        using var old = new Member("old", Path.Combine(folder.Path, "old"), 0, $"cluster.archive.url={archive}");
        using var next = new Member("next", old.Folder + "2", 0);
        await old.StartAsync();
        await old.SendAsync("SET", "early", "1");
        string before = $"{DateTime.UtcNow:yyyy-MM-ddTHH:mm:ss.ffffffZ}";
        await old.SendAsync("SET", "late", "1");
        await ArchiveCommand.HasCaughtUpAsync(old);
        // The idle meta shard reaches that moment in the archive later than the data.
        await Poll.UntilAsync("the archive covers that moment", async () =>
        {
            using var trial = NodeProcess.Start(old.Log, ["archive", "restore", "--from", archive, "--time", before, "--dry-run"]);
            return await trial.ExitCodeAsync() == 0 ? null : string.Join('\n', trial.Errors);
        }, Poll.ByProcess);
        await old.StopAsync();
        string replaced = Directory.GetDirectories(archive).Single(path => Guid.TryParse(Path.GetFileName(path), out _));
        await next.RunAsync($"archive restore --from {archive} --latest --to DIR");
        await next.StartAsync();
        await next.ConfigureAsync("cluster.archive.replaces", $"[\"{Path.GetFileName(replaced)}\"]");
        await next.ConfigureAsync("cluster.archive.url", archive);
        await next.StopAsync();
        await next.StartAsync();
        await next.SendAsync("SET", "new", "1");
        await ArchiveCommand.HasCaughtUpAsync(next);

        Assert.Contains("record", await ArchiveAsync("find --key new"));
        Assert.Contains($"using cluster {Guid.Parse(Path.GetFileName(replaced))}",
            await ArchiveAsync($"restore --time {before} --dry-run"));
        Assert.DoesNotContain("warning", await next.RunAsync("archive snapshot"));
        Assert.DoesNotContain("replaced", await ArchiveAsync("retention --keep-for 1 --keep-snapshots 1"));
        await Poll.UntilAsync("the replaced cluster is deleted", async () =>
            await ArchiveAsync("retention --keep-for 0 --keep-snapshots 1") is var text && text.Contains("replaced") ? null : text,
            Poll.ByProcess);
        Assert.DoesNotContain(Directory.GetFiles(archive, "*", SearchOption.AllDirectories), file => file.Contains(replaced));
        await ArchiveAsync($"restore --latest --to {old.Folder}3");

        Task<string> ArchiveAsync(string line) => old.RunAsync($"archive {line} --from {archive}");
    }
}
