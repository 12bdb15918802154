using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Health;

namespace Cluster.Scenarios.Releases;

/// <summary>Only the last release can found a cluster that stores no settings, so that each node follows its own files.</summary>
internal static class OlderCluster
{
    /// <summary>The nodes must have <see cref="Member.OlderDefaults"/>. They are stopped afterwards, and start with this build.</summary>
    public static async Task FoundByLastReleaseAsync(this NodeGroup cluster)
    {
        foreach (var node in cluster.All) node.Program = PastRelease.Program;
        await cluster.StartAsync();
        await cluster.IsWholeAsync();
        await Task.WhenAll(cluster.All.Select(node => node.StopAsync()));
        foreach (var node in cluster.All) node.Program = null;
    }
}
