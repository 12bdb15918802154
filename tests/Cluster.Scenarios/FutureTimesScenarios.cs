using System.Formats.Tar;
using System.IO.Compression;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>A golden data folder whose node ran two days ahead for a while (tests/fixtures/SOURCES.md).</summary>
[Trait("Tier", "3")]
public sealed class FutureTimesScenarios
{
    private const long WrittenAt = 1_798_151_485;
    private const long Day = 86_400;

    [Theory]
    [InlineData(3_600)]
    public async Task A_folder_with_times_from_the_future_opens_expires_and_restores_correctly(int secondsLater)
    {
        using var folder = new Folder();
        string data = Directory.CreateDirectory(Path.Combine(folder.Path, "node-1")).FullName;
        string archive = Path.Combine(folder.Path, "archive");
        using (var golden =
            new GZipStream(File.OpenRead(Path.Combine(AppContext.BaseDirectory, "folder-clock-ahead.tar.gz")), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(golden, data, overwriteFiles: true);
        int offset = (int)(WrittenAt + secondsLater - DateTimeOffset.UtcNow.ToUnixTimeSeconds());

        using var node = new Member(
            "node-1", data, 0, $"cluster.archive.url={archive}", "cluster.archive.rpo-target=200ms");
        new WallClock(node, folder.Path).Set(offset);
        await node.StartAsync();
        await Poll.UntilAsync("all shards have healed", () => node.Log.Find(0, "the log held times from the future").Length == 3);
        await CheckAsync(node, secondsLater);
        var promises = new ClockPromises([node]);
        await promises.CheckAsync("after the upgrade");
        Assert.Empty(promises.Broken);

        string now = DateTime.UtcNow.AddSeconds(offset).ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'");
        string copy = Path.Combine(folder.Path, "restored");
        await ArchiveCommand.SucceedsAsync($"a restore to {now}", node.Log, "restore", "--from", archive, "--to", copy, "--time", now);
        using var restored = new Member("restored", copy, 0);
        new WallClock(restored, folder.Path).Set(offset);
        await restored.StartAsync();
        await CheckAsync(restored, secondsLater);
    }

    private static async Task CheckAsync(Member node, int secondsLater)
    {
        using var client = node.Connect();
        await Poll.UntilAsync(
            "the lock has ended", async () => (await client.AnswerAsync("EXISTS", "lock")).Text == "0" ? null : "it is held");
        for (int i = 1; i <= 50; i++)
        {
            await HasLeftAsync($"month:{i}", 30 * Day - secondsLater);
            await HasLeftAsync($"half-hour:{i}", 1800);
        }

        await HasLeftAsync("counter", 30 * Day - secondsLater);
        await HasLeftAsync("hits", 900);
        await HasLeftAsync("ahead", 600);
        Assert.Equal($"{WrittenAt + 10 * Day}", (await client.AnswerAsync("EXPIRETIME", "absolute")).Text);
        Assert.Equal("1", (await client.AnswerAsync("GET", "hits")).Text);
        Assert.Equal("PAID", (await client.AnswerAsync("GET", "order")).Text);

        async Task HasLeftAsync(string key, long seconds) =>
            Assert.InRange(long.Parse((await client.AnswerAsync("TTL", key)).Text), seconds - 300, seconds);
    }
}
