using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Releases;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>A restart ends no node that could not come back as the operator expects, and `ready` is printed only if it is true.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class TrialScenarios : IDisposable
{
    private readonly Folder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task No_node_stops_while_one_has_an_incomplete_release_or_a_changed_environment_file()
    {
        var link = new ProgramLink(_folder.Path, NodeProcess.DefaultProgram);
        string environment = Path.Combine(_folder.Path, "environment");
        using var cluster = new ThreeNodes();
        cluster.All[2].Program = link.Program;
        cluster.All[1].Variables["CLUSTER_ENVIRONMENT_FILE"] = environment;
        var nodes = await cluster.StartHealthyAsync();
        Assert.Matches(@"release\n(node-\d .* \d+\.\d+\.\S+\n){3}", await nodes[0].RunAsync("status"));

        // A node would start without this library, and fail at its first use of an archive.
        string build = CopyOfBuild(), library = Path.Combine(build, "AWSSDK.S3.dll");
        link.SwitchTo(Path.Combine(build, Path.GetFileName(NodeProcess.DefaultProgram)));
        byte[] whole = File.ReadAllBytes(library);
        File.Delete(library);
        Assert.Matches("node-3: its next start would fail.*AWSSDK.S3.dll is missing", await nodes[0].RunAsync("restart", exitCode: 1));
        File.WriteAllBytes(library, whole[..(whole.Length / 2)]);
        Assert.Contains("AWSSDK.S3.dll is missing or damaged", await nodes[0].RunAsync("restart node-3", exitCode: 1));
        File.WriteAllBytes(library, whole);

        File.WriteAllText(environment, "AWS_REGION=eu-west-1\n");
        Assert.Matches("node-2: .*environment has changed.*systemctl restart", await nodes[0].RunAsync("restart", exitCode: 1));
        Assert.Contains("advice: the environment file of node-2 has changed", await nodes[0].RunAsync("status"));
        Assert.All(nodes, node => Assert.Single(node.Process!.Output, ReadyLine.Is));

        Assert.Contains("node-3: in service again", await nodes[0].RunAsync("restart node-3"));
        Assert.Equal(build, Path.GetDirectoryName(ProgramLink.RunBy(nodes[2].Process!)));
    }

    [Fact, Trait("Needs", "releases")]
    public async Task A_node_does_not_go_back_to_a_release_that_lacks_the_level_of_its_cluster()
    {
        var link = new ProgramLink(_folder.Path, NodeProcess.DefaultProgram);
        using var node = new Member("one", Path.Combine(_folder.Path, "one"), 0) { Program = link.Program };
        await node.StartAsync();
        link.SwitchTo(PastRelease.Program);
        Assert.Matches("supports feature levels .* to 10, but the cluster is at level", await node.RunAsync("restart", exitCode: 1));
        Assert.Equal("OK", await node.SendAsync("SET", "a", "1"));
    }

    [Fact]
    public async Task A_node_without_a_majority_prints_started_and_is_ready_once_a_write_works()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        foreach (var node in nodes) await node.KillAsync();
        await nodes[0].StartAsync();
        Assert.StartsWith("started name=node-1 ", Assert.Single(nodes[0].Process!.Output, ReadyLine.Is));

        nodes[1].Start();
        await nodes[0].Process!.LinesAsync("it is ready", lines => lines.Any(line => line.StartsWith("ready ", StringComparison.Ordinal)));
        using var client = nodes[0].Connect();
        Assert.Equal("OK", (await client.CallAsync("SET", "a", "1")).Text);
    }

    /// <summary>The host finds the libraries beside the real place of the first three files. All others are links.</summary>
    private string CopyOfBuild()
    {
        string build = Directory.CreateDirectory(Path.Combine(_folder.Path, "next")).FullName;
        foreach (string entry in Directory.GetFileSystemEntries(Path.GetDirectoryName(NodeProcess.DefaultProgram)!))
        {
            string copy = Path.Combine(build, Path.GetFileName(entry));
            if (Path.GetFileName(entry) is "Cluster.Node" or "Cluster.Node.dll" or "Cluster.Node.deps.json") File.Copy(entry, copy);
            else File.CreateSymbolicLink(copy, entry);
        }

        return build;
    }
}
