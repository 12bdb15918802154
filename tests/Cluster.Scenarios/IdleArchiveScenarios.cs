using System.Globalization;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public sealed class IdleArchiveScenarios(ITestOutputHelper output) : IDisposable
{
    private const int Shards = 4;

    private readonly Folder _store = new();

    private string Url => Path.Combine(_store.Path, "archive");

    [Fact]
    public async Task Idle_shards_append_nothing_and_stay_parked_while_the_restorable_time_advances()
    {
        // A busy machine must not make a heartbeat late, which would wake the shards.
        using var cluster = ThreeNodes.Patient($"cluster.archive.url={Url}", $"cluster.shards={Shards}", "cluster.identity=cluster");
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            using var client = cluster.All[0].Connect();
            Assert.True((await client.AnswerAsync("SET", "key", "before")).IsOk);

            // The slots of a new cluster take a few records to settle.
            string moment = "";
            await Poll.UntilAsync("a later moment is restored while all shards rest", async () =>
            {
                string before = await ParkedStateAsync(cluster);
                moment = DateTime.UtcNow.AddSeconds(1).ToString("O", CultureInfo.InvariantCulture);
                await ArchiveCommand.SucceedsAsync(
                    "the moment is archived", cluster.All[0].Log, "restore", "--from", Url, "--time", moment, "--dry-run");
                string after = await ParkedStateAsync(cluster);
                return after == before ? null : $"{before}\nbecame\n{after}";
            });

            Assert.True((await client.AnswerAsync("SET", "key", "after")).IsOk);
            await ArchiveCommand.HasCaughtUpAsync(cluster.All[0]);
            Assert.Equal("before", await RestoredValueAsync(moment));
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    }

    [Fact]
    public async Task A_flush_just_before_all_nodes_stop_can_be_undone()
    {
        using var cluster = ThreeNodes.Patient($"cluster.archive.url={Url}", $"cluster.shards={Shards}", "cluster.identity=standalone");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await ArchiveCommand.HasCaughtUpAsync(cluster.All[0]);
        using (var client = cluster.All[0].Connect()) Assert.True((await client.AnswerAsync("FLUSHALL")).IsOk);
        foreach (var node in cluster.All) node.Process!.Send(Signal.Terminate);
        await Task.WhenAll(cluster.All.Select(node => node.Process!.ExitCodeAsync()));

        var (code, text) = await ArchiveCommand.RunAsync(cluster.All[0].Log, "find", "--from", Url, "--command", "FLUSHALL");
        Assert.True(code == 0 && text.Contains("cluster archive undo --since", StringComparison.Ordinal), $"{text}\n{cluster.Logs()}");
    }

    [Fact]
    public async Task An_order_for_snapshots_that_the_meta_shard_cannot_store_is_not_confirmed()
    {
        using var cluster = new ThreeNodes($"cluster.archive.url={Url}");
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        using var client = cluster.All[0].Connect();
        Assert.True((await client.AnswerAsync("SET", "key", "value")).IsOk);
        await Task.WhenAll(cluster.All[1..].Select(node => node.KillAsync()));

        var reply = await client.CallAsync("CLUSTER", "ARCHIVE", "SNAPSHOT");
        Assert.StartsWith("UNKNOWN the meta shard has not confirmed", reply.Text, StringComparison.Ordinal);
    }

    public void Dispose() => _store.Dispose();

    /// <summary>Waits until all replicas of the data shards are parked. Returns their commit LSNs and counts of parkings.</summary>
    private static async Task<string> ParkedStateAsync(ThreeNodes cluster)
    {
        using var http = new HttpClient();
        string[] lines = [];
        await Poll.UntilAsync("all replicas are parked", async () =>
        {
            var metrics = await Task.WhenAll(cluster.All.Select(node => http.GetStringAsync($"http://127.0.0.1:{node.HttpPort}/metrics")));
            lines = [.. metrics.SelectMany(static text => text.Split('\n'))];
            int parked = Named("cluster_shard_parked{").Count(static line => line.EndsWith(" 1", StringComparison.Ordinal));
            return parked == cluster.All.Length * Shards ? null : $"{parked} are parked";
        });
        return string.Join('\n', Named("cluster_shard_commit_lsn{").Concat(Named("cluster_shard_parkings_total{")));

        IEnumerable<string> Named(string name) => lines.Where(line => line.StartsWith(name, StringComparison.Ordinal));
    }

    private async Task<string> RestoredValueAsync(string moment)
    {
        string folder = Path.Combine(_store.Path, "restored");
        using var node = new Member("restored", folder, 0);
        var (code, text) = await ArchiveCommand.RunAsync(node.Log, "restore", "--from", Url, "--time", moment, "--to", folder);
        Assert.True(code == 0, text);
        await node.StartAsync();
        using var client = node.Connect();
        return (await client.AnswerAsync("GET", "key")).Text;
    }
}
