using System.Text;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

/// <summary>`repair` truncates the log of the node that began a cluster alone.</summary>
[Trait("Tier", "3")]
public sealed class RepairScenarios : IDisposable
{
    private readonly GrowingCluster _cluster = new(nodes: 3);
    private string _damaged = "";

    private Member Founder => _cluster.All[0];

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData]
    [InlineData("--accept-loss")]
    public async Task A_log_that_has_lost_its_other_voters_does_not_lead_and_catches_up(params string[] flags)
    {
        await StartAndWriteAsync();
        var others = _cluster.Except(Founder);
        await Task.WhenAll(others.Select(node => node.StartAsync()));
        await _cluster.IsSettledOnAsync(_cluster.All);
        Assert.Equal("OK", await AskAsync("SET", "key", "shared"));
        foreach (var node in others) await node.KillAsync();
        await DamageAndRepairAsync(Founder, flags);

        int from = Founder.Log.Count;
        Founder.Start();
        await Poll.UntilAsync("the shard waits", () => Founder.Log.Find(from, "so it waits for a leader").Length > 0);
        await Task.WhenAll(others.Select(node => node.StartAsync()));
        await _cluster.IsWholeAsync();
        Assert.Equal("shared", await AskAsync("GET", "key"));
    }

    [Fact]
    public async Task A_single_node_serves_what_the_repair_kept()
    {
        await StartAndWriteAsync();
        await DamageAndRepairAsync(Founder);
        await Founder.StartAsync();
        Assert.Equal("kept", await AskAsync("GETSET", "key", "next"));
    }

    [Fact]
    public async Task Without_an_intact_majority_an_accepted_loss_continues_from_the_newest_log()
    {
        await StartAndWriteAsync();
        var others = _cluster.Except(Founder);
        await Task.WhenAll(others.Select(node => node.StartAsync()));
        await _cluster.IsSettledOnAsync(_cluster.All);
        await others[0].KillAsync();
        Directory.Delete(Path.Combine(others[0].Folder, "shard-0000"), recursive: true);
        await DamageAndRepairAsync(Founder, "--accept-loss");
        await Task.WhenAll(Founder.StartAsync(), others[0].StartAsync());
        await _cluster.IsWholeAsync();
        Assert.Equal("cut", await AskAsync("GET", "key"));
    }

    private async Task StartAndWriteAsync()
    {
        await Founder.StartAsync();
        await Poll.UntilAsync("a value has no copy in the shared WAL, which would repair it", async () =>
        {
            _damaged = $"damaged {Guid.NewGuid():N}";
            foreach (string value in (string[])["kept", _damaged, "cut"]) Assert.Equal("OK", await AskAsync("SET", "key", value));
            string[] shared = Directory.GetFiles(Founder.Folder, "*.wal", SearchOption.AllDirectories);
            return Array.Find(shared, file => IndexIn(file) >= 0) is { } copy ? $"{copy} has it" : null;
        });
    }

    private int IndexIn(string file) => File.ReadAllBytes(file).AsSpan().IndexOf(Encoding.ASCII.GetBytes(_damaged));

    private async Task DamageAndRepairAsync(Member node, params string[] flags)
    {
        await node.KillAsync();
        string segment = Directory.GetFiles(Path.Combine(node.Folder, "shard-0000"), "wal-*").Order(StringComparer.Ordinal).First();
        byte[] bytes = await File.ReadAllBytesAsync(segment);
        bytes[IndexIn(segment)]++;
        await File.WriteAllBytesAsync(segment, bytes);
        using var repair = NodeProcess.Start(node.Log, ["repair", "--data", node.Folder, "--shard", "0", .. flags]);
        Assert.Equal(0, await repair.ExitCodeAsync());
        Assert.Contains(repair.Output, line => line.StartsWith("lost: ", StringComparison.Ordinal));
    }

    private async Task<string?> AskAsync(params string[] command)
    {
        using var client = Founder.Connect();
        return (await client.AnswerAsync(command)).Text;
    }
}
