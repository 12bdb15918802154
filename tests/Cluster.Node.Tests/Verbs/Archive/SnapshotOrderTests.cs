using Cluster.Node.Tests.Launching;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Archive;

[Trait("Tier", "2"), Trait("Platform", "Linux")]
public sealed class SnapshotOrderTests
{
    [Fact]
    public async Task An_order_for_snapshots_gets_OK_also_without_a_leader_of_the_meta_shard()
    {
        using var archive = new Folder();
        using StartedNode first = new("first", "start", "--archive", archive.Path), second = new("second", "start");
        await first.StartAsync();
        second.More = StartedNode.Defining(first.Seed, "cluster.bootstrap-expect=0");
        await second.StartAsync();
        await Poll.UntilAsync("it is a member", async () =>
            await second.CallAsync("CLUSTER", "ARCHIVE", "SNAPSHOT") is var reply && reply.Contains("OK") ? null : reply);

        await first.StopAsync();

        Assert.Matches(@"^\W?OK$", await second.CallAsync("CLUSTER", "ARCHIVE", "SNAPSHOT"));
    }
}
