using System.Text.Json;
using Xunit;

namespace Cluster.Scenarios.Harness;

public sealed class ArchiveCommandTests
{
    private static readonly TopologyDocument Both = TopologyOf(5, 12);

    [Fact]
    public void A_shard_that_was_dropped_during_the_wait_is_not_waited_for() =>
        Assert.True(ArchiveCommand.HasCaughtUp(StatusOf(-1, 12), Both, TopologyOf(12)));

    [Theory]
    [InlineData(-1, 12)]
    [InlineData(5, 12)]
    public void A_shard_that_still_exists_is_waited_for(int reported, int alsoReported) =>
        Assert.False(ArchiveCommand.HasCaughtUp(StatusOf(reported, alsoReported), Both, Both));

    private static TopologyDocument TopologyOf(params int[] shards) =>
        new(1, [], [.. shards.Select(shard => new ShardRow(shard, 1, "node-1", 100, []))]);

    private static string StatusOf(params int[] shards)
    {
        var archiver = new { shards = shards.Select(shard => new { shard, committedLsn = 100, gapRecords = 0 }) };
        return JsonSerializer.Serialize(new { nodes = new[] { archiver } });
    }
}
