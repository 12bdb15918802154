using System.Diagnostics;
using Cluster.Commands.Collections;
using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>A node with the wrong identity refuses to start. It prints the reason in one line on stderr and exits with 2.</summary>
[Trait("Tier", "2"), Collection(SharedClusterUsers.Name)]
public class IdentityScenarios(SharedCluster shared, ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G9")]
    public Task A_node_with_the_folder_of_another_cluster_refuses() => shared.RunAsync(output, async cluster =>
    {
        using var folder = new Folder();
        using (var elsewhere = new Member("node-4", folder.Path, 0))
        {
            await elsewhere.StartAsync();
            elsewhere.Process!.Send(Signal.Terminate);
            Assert.Equal(0, await elsewhere.Process.ExitCodeAsync());
        }

        using var stranger = new Member("node-4", folder.Path, 0, cluster.SeedNodes);
        string line = await RefusalAsync(stranger);
        Assert.Contains("belongs to cluster", line, StringComparison.Ordinal);
        await IsUnharmedAsync(cluster);
    });

    [Fact]
    public async Task A_node_that_has_lost_its_state_file_refuses_and_takes_no_new_identity()
    {
        using var folder = new Folder();
        using (var first = new Member("node-1", folder.Path, 0))
        {
            await first.StartAsync();
            await first.KillAsync();
        }

        string file = Path.Combine(folder.Path, "node.state");
        File.Delete(file);
        using var again = new Member("node-1", folder.Path, 0);
        Assert.Contains("node.state is missing", await RefusalAsync(again), StringComparison.Ordinal);
        Assert.False(File.Exists(file));
    }

    [Fact]
    [Trait("Guarantee", "G9")]
    [Trait("Platform", "Linux")]
    public Task A_node_with_the_copied_identity_of_a_living_one_refuses() => shared.RunAsync(output, async cluster =>
    {
        var original = cluster.All[2];
        using var folder = new Folder();
        await CopyAsync(original.Folder, folder.Path);
        File.Delete(Path.Combine(folder.Path, "node.pid"));

        using var copy = new Member("node-4", folder.Path, 0, cluster.SeedNodes);
        Assert.Contains("already runs", await RefusalAsync(copy), StringComparison.Ordinal);
        await IsUnharmedAsync(cluster);
        Assert.True(original.Runs);
    });

    [Fact]
    public Task A_node_with_the_name_of_a_living_one_refuses() => shared.RunAsync(output, async cluster =>
    {
        using var folder = new Folder();
        using var namesake = new Member("node-1", folder.Path, 0, cluster.SeedNodes);
        Assert.Contains("node-1", await RefusalAsync(namesake), StringComparison.Ordinal);
        await IsUnharmedAsync(cluster);
    });

    private async Task<string> RefusalAsync(Member node)
    {
        try
        {
            Assert.Equal(2, await node.Start().ExitCodeAsync());
            Assert.Empty(node.Process!.Output);
            string line = Assert.Single(node.Process.Errors, line => line.StartsWith("cluster: ", StringComparison.Ordinal));
            output.WriteLine(line);
            return line;
        }
        catch
        {
            output.WriteLine(node.Log.Tail());
            throw;
        }
    }

    private static async Task IsUnharmedAsync(ThreeNodes cluster)
    {
        await cluster.IsWholeAsync();
        var topology = await cluster.All[0].TopologyAsync();
        Assert.Equal(["node-1", "node-2", "node-3"], topology.Nodes.Select(node => node.Name).Order());
        using var client = cluster.All[0].Connect();
        for (int i = 0; i < 8; i++) Assert.Equal("OK", (await client.AnswerAsync("SET", $"unharmed{i}", "1")).Text);
    }

    /// <summary>Copies as an operator would, ignoring a running node's lock.</summary>
    private static async Task CopyAsync(string from, string to)
    {
        using var copy = Process.Start("cp", ["-r", from + "/.", to]);
        await copy.WaitForExitAsync();
    }
}
