using Cluster.Node.Tests.Support;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Node.Tests.Launching;

/// <summary>One user has started two clusters on one machine.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class SeveralClustersTests
{
    [Fact]
    public async Task A_verb_below_another_asks_the_cluster_of_an_address_before_or_after_its_name()
    {
        using var home = new Folder();
        var shared = ("XDG_DATA_HOME", home.Path);
        using StartedNode first = KeepingFor("11d"), second = KeepingFor("22d");
        await first.StartAsync(shared);
        await second.StartAsync(shared);

        Assert.Equal("11d", await RunAsync($"config get archive.keep-for --at tls://127.0.0.1:{first.Port}"));
        Assert.Equal("22d", await RunAsync($"config --at tls://127.0.0.1:{second.Port} get archive.keep-for"));
        Assert.Equal("OK", await RunAsync($"level raise --at tls://127.0.0.1:{first.Port}"));
        Assert.Equal("OK", await RunAsync($"level --at tls://127.0.0.1:{second.Port} raise"));

        // In the folder of a stopped node, the only cluster that runs is not the one that is meant.
        await second.VerbRefusesAsync("such as 512MiB", "config", "set", "maxmemory", "512");
        await first.StopAsync();
        using var inFolder = NodeProcess.Start(
            new NodeLog("verb"), null, "env", ["-C", Path.GetDirectoryName(first.Data)!, NodeProcess.DefaultProgram, "nodes"], shared);
        Assert.Equal(2, await inFolder.ExitCodeAsync());
        Assert.Contains("several clusters", inFolder.ErrorText);

        static StartedNode KeepingFor(string time) =>
            new("one", "start", "--listen", "127.0.0.1", "-D", $"cluster.archive.keep-for={time}");

        async Task<string> RunAsync(string line)
        {
            using var verb = NodeProcess.Start(line.Split(' '), [shared]);
            string output = await verb.RestAsync();
            Assert.True(await verb.ExitCodeAsync() == 0, $"{line}: {verb.ErrorText}");
            return output.Trim();
        }
    }
}
