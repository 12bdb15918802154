using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Admission;

[Trait("Tier", "2")]
public sealed class FullDiskTests : ShardTestKit
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leader_with_a_full_disk_transfers_leadership_until_it_has_room(bool parked)
    {
        using var shards = await LedByTheFirst(parked);
        var (full, alsoFull, roomy) = (shards.Nodes[0], shards.Nodes[1], shards.Nodes[2]);
        full.Files.IsNearlyFull = alsoFull.Files.IsNearlyFull = true;
        await Until(() => shards.Leader == roomy && alsoFull.Cell.IsDiskFull);

        // Long enough for several attempts to balance the leaders.
        long transfers = roomy.Cell.Counters.Transfers;
        for (long end = Environment.TickCount64 + 1000; Environment.TickCount64 < end;)
            await full.Client().SetUntilAcknowledged(0, "a", "1");
        Assert.Equal(transfers, roomy.Cell.Counters.Transfers);
        byte[] target = full.Id.ToByteArray(bigEndian: true);
        Assert.StartsWith("MISCONF the disk of that node", await roomy.Client().One(0, batch => batch.Add(CommandKind.Transfer, target)));

        if (parked) await Until(() => full.Cell.Parked);
        full.Files.IsNearlyFull = false;
        await Until(() => shards.Leader == full);
    }

    [Fact]
    public async Task With_all_disks_full_reads_continue_and_the_first_node_with_room_takes_over()
    {
        using var shards = await LedByTheFirst(parked: true);
        foreach (var node in shards.Nodes) node.Files.IsNearlyFull = true;
        // A shard whose leadership went round would never park.
        await Until(() => shards.Nodes.All(node => node.Cell is { IsDiskFull: true, Parked: true }));
        var follower = shards.Nodes.Last(node => node != shards.Leader);
        Assert.StartsWith("MISCONF", await follower.Client().Set(0, "a", "1"));
        Assert.Equal("0", await follower.Client().GetUntilAnswered(0, "a"));

        follower.Files.IsNearlyFull = false;
        await Until(() => shards.Leader == follower);
        await follower.Client().SetUntilAcknowledged(0, "a", "1");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_full_leader_passes_over_a_voter_with_a_wrong_clock(int wrong)
    {
        using var shards = await LedByTheFirst(parked: false);
        var clocks = shards.Nodes[wrong].Clocks!;
        await Until(() =>
        {
            foreach (var peer in shards.Nodes.Where(node => node != shards.Nodes[wrong]))
                shards.Nodes[wrong].HearClockAhead(peer.Id);
            clocks.SetNodes(shards.Nodes[wrong].Id, [.. shards.Nodes.Select(node => node.Id)], []);
            clocks.Tick();
            return clocks.IsWrong;
        });

        shards.Nodes[0].Files.IsNearlyFull = true;
        await Until(() => shards.Leader == shards.Nodes[3 - wrong]);
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
    }

    private async Task<TestShards> LedByTheFirst(bool parked)
    {
        var soon = TimeSpan.FromMilliseconds(300);
        var late = TimeSpan.FromSeconds(2); // a busy machine must cause no election: a full replica may win one
        var shards = new TestShards(
            Sys, 3, s => s with { BalanceLeadersAfter = soon, ParkAfter = soon, ElectionTimeout = late }, parking: parked)
        {
            GuardsSpace = true,
        };
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "0");
        var entries = shards.Nodes.Select((node, i) => new NodeEntry(node.Id, $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")).ToList();
        var content = TopologyContent.Initial(shards.ClusterId, 1, 3, entries) with { Placements = [[.. entries.Select(e => e.Id)]] };
        Sys.EventStream.Publish(new TopologySnapshot(1, content, [.. entries.Select(_ => NodeStatus.Up)]));
        await Until(() => shards.Leader == shards.Nodes[0] && shards.Nodes.All(node => node.Cell.Parked == parked));
        return shards;
    }
}
