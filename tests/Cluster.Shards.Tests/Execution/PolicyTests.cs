using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution;

/// <summary>The commit policies of docs/guarantees.md, from the connection to the replicas.</summary>
public sealed class PolicyTests : ShardTestKit
{
    [Fact]
    [Trait("Guarantee", "G12")]
    public async Task Every_policy_is_fulfilled_wherever_the_client_is()
    {
        using var shards = new TestShards(Sys, nodes: 3) { Regions = [0, 1, 1] };
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        WritePolicy[] policies =
            [WritePolicy.Local, WritePolicy.AckN(1), WritePolicy.AckN(2), WritePolicy.Quorum, WritePolicy.All, WritePolicy.Regions(2)];
        foreach (var node in shards.Nodes)
        {
            var client = node.Client();
            foreach (var policy in policies)
            {
                client.Policy = policy;
                await client.SetUntilAcknowledged(0, policy.ToString(), "1");
                Assert.Equal("1", await client.GetUntilAnswered(0, policy.ToString()));
            }
        }
    }

    [Fact]
    [Trait("Guarantee", "G15")]
    public async Task A_policy_that_the_configuration_cannot_fulfil_is_rejected_before_anything_is_appended()
    {
        using var shards = new TestShards(Sys, nodes: 3) { Regions = [0, 1, 1] };
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        (WritePolicy Policy, string Error)[] cases =
        [
            (WritePolicy.AckN(3), "NOREPLICAS ack-n 3 needs 3 voters beside the leader, there are 2"),
            (WritePolicy.Regions(3), "NOREPLICAS regions 3 needs voters in 3 regions, there are 2"),
        ];
        foreach (var node in shards.Nodes)
        {
            var client = node.Client();
            foreach (var (policy, error) in cases)
            {
                client.Policy = policy;
                await UntilHolds(
                    async () => Assert.Equal(
                        [error, "1"],
                        await client.Submit(0, b =>
                        {
                            b.Add(CommandKind.Set, "never"u8, "1"u8);
                            b.Add(CommandKind.Get, "first"u8);
                        })));
            }
        }

        Assert.Equal("nil", await shards.Nodes[0].Client().GetUntilAnswered(0, "never"));
    }

    [Fact]
    [Trait("Guarantee", "G4")]
    public async Task A_write_that_misses_its_policy_times_out_as_unknown_with_its_LSN_and_is_kept()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { WriteTimeout = TimeSpan.FromSeconds(1) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Until(() => shards.Leader is not null);
        var leader = shards.Leader!;
        var silent = shards.Nodes.First(n => n != leader);
        shards.Network.Isolate(silent.Id);
        var client = leader.Client();
        await client.SetUntilAcknowledged(0, "quorum", "1");
        client.Policy = WritePolicy.All;
        await UntilHolds(
            async () =>
                Assert.Matches("^UNKNOWN outcome unknown, shard=0 term=[1-9][0-9]* lsn=[1-9][0-9]*$", await client.Set(0, "all", "1")));
        Assert.Equal("1", await client.GetUntilAnswered(0, "all"));
        shards.Network.Reconnect(silent.Id);
        await client.SetUntilAcknowledged(0, "all", "2");
    }

    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G15")]
    public async Task A_write_that_needs_an_unreachable_region_is_rejected()
    {
        using var shards = new TestShards(Sys, nodes: 3) { Regions = [0, 1, 2] };
        shards.StartAll();
        var leader = await LeaderOf(shards);
        var client = leader.Client();
        client.Policy = WritePolicy.Regions(3);
        await client.SetUntilAcknowledged(0, "near", "1");
        var silent = shards.Nodes.First(n => n != leader);
        shards.Network.Isolate(silent.Id);
        await UntilHolds(async () => Assert.StartsWith(
            "NOREPLICAS regions 3 needs voters in 3 regions, but only 2 can be reached", await client.Set(0, "far", "1")));
        client.Policy = WritePolicy.Regions(2);
        await client.SetUntilAcknowledged(0, "near", "2");
        shards.Network.Reconnect(silent.Id);
        client.Policy = WritePolicy.Regions(3);
        await UntilHolds(async () => Assert.Equal("OK", await client.Set(0, "far", "2")));
    }

    [Fact]
    public async Task A_voter_that_was_removed_counts_for_no_policy_and_can_be_added_again()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        await Until(() => shards.Leader is not null);
        var leader = shards.Leader!;
        var other = shards.Nodes.First(n => n != leader);
        var client = shards.Nodes.First(n => n != leader && n != other).Client();
        await Change(CommandKind.RemoveVoter);
        client.Policy = WritePolicy.AckN(2);
        await UntilHolds(
            async () => Assert.Equal("NOREPLICAS ack-n 2 needs 2 voters beside the leader, there are 1", await client.Set(0, "a", "1")));
        await Change(CommandKind.AddVoter);
        await UntilHolds(async () => Assert.Equal("OK", await client.Set(0, "a", "2")));

        Task Change(CommandKind kind) => UntilHolds(
            async () => Assert.Equal("OK", await client.One(0, b => b.Add(kind, other.Id.ToByteArray(bigEndian: true)))));
    }

    [Fact]
    public async Task A_leader_with_a_lease_reads_what_was_written_through_any_node()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { Reads = ReadMode.Lease });
        shards.StartAll();
        for (int i = 0; i < 3; i++)
        {
            await shards.Nodes[i].Client().SetUntilAcknowledged(0, "k", $"{i}");
            foreach (var node in shards.Nodes) Assert.Equal($"{i}", await node.Client().GetUntilAnswered(0, "k"));
        }
    }

    [Theory]
    [InlineData("quorum", true)]
    [InlineData("ack-n 2", true)]
    [InlineData("regions 64", true)]
    [InlineData("all", true)]
    [InlineData("local", true)]
    [InlineData("ack-n 0", false)]
    [InlineData("ack-n", false)]
    [InlineData("ack-n -1", false)]
    [InlineData("regions 65", false)]
    [InlineData("default", false)]
    [InlineData("", false)]
    public void Valid_policies_round_trip_through_text_and_invalid_ones_are_rejected(string text, bool valid)
    {
        Assert.Equal(valid, WritePolicy.TryParse(text, out var policy));
        if (valid) Assert.Equal(text, policy.ToString());
    }
}
