using Xunit;

namespace Cluster.Hosting.Tests;

[Trait("Tier", "2")]
public class FounderTests
{
    [Fact]
    public async Task An_embedded_node_that_has_lost_its_folder_creates_no_empty_cluster_beside_its_archive()
    {
        using var archive = new TemporaryFolder();
        void Archiving(ClusterOptions options) => options.Settings["cluster.archive.url"] = archive.Path;
        await using (var node = await ClusterNode.StartAsync(Archiving))
        {
            Assert.Equal("+OK", await node.CallAsync("SET k v"));
            await Client.EventuallyAsync(async () =>
                Assert.NotEmpty(await Task.Run(() => Directory.GetFiles(archive.Path, "*.info", SearchOption.AllDirectories))));
        }

        var refusal = await Assert.ThrowsAsync<ClusterNodeException>(() => ClusterNode.StartAsync(Archiving));

        Assert.Contains("use `cluster archive restore`", refusal.Message);
    }
}
