using Cluster.Node.Tests.Launching;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

/// <summary>The commands that change where and how a running cluster archives.</summary>
[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class ArchiveLifeTests : IDisposable
{
    private readonly Folder _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task A_new_URL_is_stored_only_if_every_node_can_archive_there_alone()
    {
        using var first = new StartedNode("first", "start");
        using var second = new StartedNode("second", ["start", .. StartedNode.Defining(first.Seed)]);
        await first.StartAsync();
        await second.StartAsync();
        var other = Guid.NewGuid();
        Directory.CreateDirectory(In($"taken/{other:N}/{0:x16}"));
        File.WriteAllText(In($"taken/{other:N}/{0:x16}/cluster-{1:x16}.info"), "");

        await first.VerbRefusesAsync("parent folder does not exist", "config", "set", "archive.url", In("typo/archive"), "--restart");
        await first.VerbRefusesAsync($"has the archive of cluster {other}", "config", "set", "archive.url", In("taken"));
        Assert.Contains($"{other}", await second.CallAsync("CONFIG", "SET", "cluster.archive.url", In("taken")));
        Assert.Equal("", await first.VerbAsync("config", "get", "archive.url"));

        await first.VerbAsync("config", "set", "archive.url", In("taken"), "archive.replaces", $"[\"{other}\"]");
        Assert.Empty(Directory.GetFiles(In("taken"), "probe-*"));
    }

    private string In(string name) => Path.Combine(_place.Path, name);
}
