using System.Text;
using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>Shard 0 becomes 1 and 2, which get the keys b and a.</summary>
public sealed class LostCopyTests : IDisposable
{
    private static readonly string[] Settings = ["cluster.shards=1", "cluster.fsync=os"];

    private readonly TemporaryFolder _folder = new(), _saved = new();

    public void Dispose()
    {
        _folder.Dispose();
        _saved.Dispose();
    }

    [Fact, Trait("Tier", "2")]
    public async Task A_new_shard_that_has_lost_the_end_of_its_log_is_filled_again()
    {
        string child = FolderOf(2);
        using (var before = NodeProcess.StartNode(_folder.Path, Settings))
        {
            using var writer = await LineClient.ConnectAsync((await before.ReadyAsync()).Resp);
            Assert.Equal("+OK", await writer.CallAsync("SET a outdated"));
            // They fit into the first part, after which the rate holds the move for minutes.
            for (int i = 0; i < 7; i++) Assert.Equal("+OK", await writer.CallAsync($"SET {i} {new string('.', 60_000)}"));
            Assert.Equal("+OK", await writer.CallAsync("CLUSTER RESHARD 2 RATE 1KiB"));
            await UntilLoggedAsync(2, "outdated");
            foreach (string file in Directory.GetFiles(child)) File.Copy(file, Path.Combine(_saved.Path, Path.GetFileName(file)));

            // The second write takes the positions past the first.
            foreach (var (key, shard) in new[] { ("a", 2), ("b", 1) })
            {
                Assert.Equal("+OK", await writer.CallAsync($"SET {key} current"));
                await UntilLoggedAsync(shard, "current");
            }

            before.Send(Signal.Terminate);
            await before.ExitCodeAsync();
        }

        // As after a power loss before the kernel had written this shard's files.
        Directory.Delete(child, recursive: true);
        Directory.CreateDirectory(child);
        foreach (string file in Directory.GetFiles(_saved.Path)) File.Copy(file, Path.Combine(child, Path.GetFileName(file)));

        using var after = NodeProcess.StartNode(_folder.Path, Settings);
        var at = (await after.ReadyAsync()).Resp;
        using var output = new StringWriter();
        string[] finish = ["reshard", "2", "--rate", "off", "--at", at.ToString()];
        Assert.True(await ClusterProgram.RunAsync(finish, output, output).WaitAsync(Poll.Patience) == 0, output.ToString());
        using var reader = await LineClient.ConnectAsync(at);
        Assert.Equal("current", await reader.CallAsync("GET a"));
    }

    private string FolderOf(int shard) => Path.Combine(_folder.Path, $"shard-{shard:D4}");

    private Task<TimeSpan> UntilLoggedAsync(int shard, string text) => Poll.UntilAsync($"shard {shard} has '{text}'", () =>
        Directory.GetFiles(FolderOf(shard), "*.open")
            .Any(file => File.ReadAllText(file, Encoding.Latin1).Contains(text, StringComparison.Ordinal)));
}
