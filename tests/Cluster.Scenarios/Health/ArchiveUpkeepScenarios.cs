using Cluster.ObjectStores.Age;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>Checks, orders and repairs of the archive outlast the process that has begun them, and need no operator.</summary>
[Trait("Tier", "3")]
public sealed class ArchiveUpkeepScenarios : IDisposable
{
    private readonly Folder _folder = new();

    private string Url => Path.Combine(_folder.Path, "archive");

    private string Archiving => $"cluster.archive.url={Url}";

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_rolling_restart_downloads_no_contents_and_status_calls_a_test_of_hashes_no_restore()
    {
        using var cluster = new ThreeNodes(
            Archiving, $"cluster.archive.recipients=[\"{AgeIdentity.Generate().Recipient}\"]", "cluster.archive.test-restore-interval=1d");
        var nodes = await cluster.StartHealthyAsync();
        await nodes[0].SendAsync("SET", "large", Convert.ToHexString(Random.Shared.GetItems<byte>([1, 22, 133, 244], 1 << 20)));
        await SnapshotAsync(nodes[0]);
        await Poll.UntilAsync("both checks have run", async () => await ChecksAsync(nodes[0]) is null ? "not yet" : null, Poll.Seldom);
        string? before = await ChecksAsync(nodes[0]);

        foreach (var node in nodes)
        {
            await node.StopAsync();
            await node.StartAsync();
            await node.ProbeAsync("replicated");
        }

        // The forecast comes after a minute, and so after every check that a start or a new leader would make.
        await Poll.UntilAsync("the last node has a forecast", async () =>
            (await nodes[2].HttpAsync("/api/archive?view=local")).Text.Contains("getBytes") ? null : "none", Poll.ByProcess);
        foreach (var node in nodes) Assert.Contains("\ncluster_archive_verified_bytes_total 0\n", (await node.HttpAsync("/metrics")).Text);
        Assert.Equal(before, await ChecksAsync(nodes[0]));
        string status = await nodes[0].RunAsync("archive status");
        Assert.Matches("; no test restore .* compared only hashes", status);
        Assert.Matches(@"bytes in 30 days, at that rate: [1-9]\d* .iB uploaded", status);
        Assert.Matches(@"test restores in 30 days, at the present size: [1-9]\d+ MiB downloaded", status);
    }

    [Fact]
    public async Task A_node_that_has_missed_a_change_of_the_archive_writes_nothing_to_the_old_one()
    {
        using var cluster = new ThreeNodes(Archiving);
        var nodes = await cluster.StartHealthyAsync();
        await Poll.UntilAsync("all have leases", () => Files("*.lease").Count(file => file.Contains("/leases/")) == 3);
        await nodes[2].StopAsync();
        await nodes[0].ConfigureAsync("cluster.archive.url", Url + "-new");
        foreach (var node in nodes[..2]) await node.StopAsync();
        string[] before = [.. Files("*.lease").Select(File.ReadAllText)];

        // Alone it cannot learn of the change. Its ready line comes when it has waited for a leader in vain.
        await nodes[2].StartAsync();
        Assert.Equal(before, Files("*.lease").Select(File.ReadAllText));
        await Task.WhenAll(nodes[0].StartAsync(), nodes[1].StartAsync());
        await Poll.UntilAsync("it archives to the new one", () => nodes[2].Log.Find(0, Url + "-new") is not []);
        Assert.Equal(before, Files("*.lease").Select(File.ReadAllText));
    }

    [Fact]
    public async Task A_snapshot_that_a_client_has_ordered_is_taken_by_the_next_leader()
    {
        using var cluster = new ThreeNodes(Archiving);
        await cluster.StartHealthyAsync();
        await Poll.UntilAsync("there is a first snapshot", () => Snapshots() is not []);
        var (leader, before) = (await cluster.LeaderOfMostAsync(), Snapshots());

        Assert.Equal("OK", await leader.SendAsync("CLUSTER", "ARCHIVE", "SNAPSHOT"));
        await leader.KillAsync();
        await Poll.UntilAsync("there is another snapshot", () => Snapshots().Except(before).Any());
    }

    [Fact]
    public async Task Damage_that_a_test_restore_finds_is_replaced_by_the_node_that_leads_its_shard()
    {
        using var cluster = new ThreeNodes(
            Archiving, "cluster.archive.verify-interval=0s", "cluster.archive.test-restore-interval=1s",
            "cluster.archive.check-interval=2s", "cluster.balance-leaders-after=0s");
        var nodes = await cluster.StartHealthyAsync();
        await Poll.UntilAsync("a node has tested", () => nodes.Any(HasTested));
        var other = nodes.First(node => !HasTested(node));
        await Poll.UntilAsync("another leads", async () =>
            await other.SendAsync("CLUSTER", "TRANSFER", "0", other.Name) is not "OK" and var refusal ? refusal : null);
        await SnapshotAsync(other);

        var before = Snapshots();
        Files("*.snap*").FindAll(file => file.Contains("/shard-0/")).ForEach(Flip);
        await Poll.UntilAsync("there is another snapshot", () => Snapshots().Except(before).Any());
        await other.IsHealthyAsync();

        static bool HasTested(Member node) => node.Log.Find(0, "test restore: ") is not [];
    }

    [Theory, InlineData("*.tail*.side", 10), InlineData("*.tail.lz4", 1 << 18)]
    public async Task A_damaged_tail_is_uploaded_again_and_then_deleted(string pattern, int bytes)
    {
        using var node = new Member(
            "one", Path.Combine(_folder.Path, "one"), 0, Archiving, "cluster.archive.check-interval=1s",
            "cluster.archive.verify-interval=1s");
        await node.StartAsync();
        await Poll.UntilAsync("there is a first snapshot", () => Snapshots() is not []);
        await node.SendAsync("SET", "k", Convert.ToHexString(Random.Shared.GetItems<byte>([1, 22, 133, 244], bytes)));
        await ArchiveCommand.HasCaughtUpAsync(node);

        string damaged = Files(pattern)[^1];
        Flip(damaged);
        await Poll.UntilAsync("it is superseded", () => node.Log.Find(0, "damaged objects of the archive are superseded") is not []);
        Assert.False(File.Exists(damaged));
        await node.IsHealthyAsync();
        await node.RunAsync($"archive verify --from {Url}");
        await node.StopAsync();
        await node.RunAsync($"archive restore --from {Url} --latest --to {node.Folder}-restored");
    }

    private static void Flip(string file)
    {
        var (bytes, written) = (File.ReadAllBytes(file), File.GetLastWriteTimeUtc(file));
        bytes[bytes.Length / 2] ^= 1;
        File.WriteAllBytes(file, bytes);
        File.SetLastWriteTimeUtc(file, written);
    }

    /// <summary>The times of the verification and of the test; null until both have run.</summary>
    private static async Task<string?> ChecksAsync(Member node)
    {
        var backup = (await node.JsonAsync("/api/status")).GetProperty("backup");
        string[] times = [.. backup.EnumerateObject().Where(field => field.Name is "verifiedAt" or "hashesTestedAt" or "testRestoredAt")
            .Select(field => $"{field.Value}").Where(time => time.Length > 0)];
        return times.Length == 2 ? string.Join(' ', times) : null;
    }

    private List<string> Files(string pattern) => Directory.Exists(Url)
        ? [.. Directory.GetFiles(Url, pattern, SearchOption.AllDirectories).Where(static file => !file.Contains("/.")).Order()]
        : [];

    private List<string> Snapshots() => Files("*.side").FindAll(file => file.Contains("/shard-0/snapshots/"));

    private async Task SnapshotAsync(Member node)
    {
        await Poll.UntilAsync("there is a first snapshot", () => Snapshots() is not []);
        var before = Snapshots();
        await node.RunAsync("archive snapshot");
        await Poll.UntilAsync("the snapshot is stored", () => Snapshots().Except(before).Any());
    }
}
