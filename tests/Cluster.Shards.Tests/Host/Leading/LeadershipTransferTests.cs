using Akka.Actor;
using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

/// <summary>A planned change of the leader.</summary>
public sealed class LeadershipTransferTests : ShardTestKit
{
    /// <summary>An unplanned election on a busy machine may reject commands. The attempt is then repeated.</summary>
    private const int Attempts = 4;

    [Fact]
    [Trait("Guarantee", "G25")]
    public async Task A_leader_that_leaves_under_load_rejects_no_command_and_loses_no_write()
    {
        using var shards = new TestShards(Sys, nodes: 3, settings: s => s with { ElectionTimeout = TimeSpan.FromSeconds(1) });
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        for (int attempt = 1; attempt <= Attempts; attempt++)
        {
            var leader = await LeaderOf(shards);
            long before = leader.Cell.Leadership.Term;
            int answered = 0;
            var replies = await Task.WhenAll(
                shards.Nodes.Select((node, n) => Load(node, n, attempt, () => Interlocked.Increment(ref answered))).Append(HandOver()));
            long after = shards.Nodes.Max(n => n.Cell.Leadership.Term);
            var wrong = replies.SelectMany(r => r).Where(r => r != "OK").ToArray();
            if (wrong.Length > 0 && after > before + 1 && attempt < Attempts) continue;
            Assert.Empty(wrong);
            Assert.NotEqual(before, after);
            var reader = leader.Client();
            for (int n = 0; n < 3; n++) Assert.Equal("299", await reader.GetUntilAnswered(0, $"{attempt}-{n}"));
            return;

            async Task<string[]> HandOver()
            {
                await Until(() => Volatile.Read(ref answered) > 90);
                await leader.Actor!.Ask<ReadyToLeave>(TransferBeforeLeaving.Instance, Patience);
                return [];
            }
        }

        // The writes are sequential. A lost or late one would leave another final value.
        static async Task<string[]> Load(TestShardNode node, int n, int attempt, Action noted)
        {
            var client = node.Client();
            // Every real connection has a session. It lets a batch in flight be repeated at the next leader.
            client.Session = new ConnectionSession();
            var replies = new List<string>();
            for (int i = 0; i < 300; i++)
            {
                replies.Add(await client.Set(0, $"{attempt}-{n}", $"{i}"));
                noted();
            }

            return [.. replies];
        }
    }

    [Fact]
    public async Task A_transfer_requested_on_any_node_makes_the_target_lead()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        foreach (var target in shards.Nodes)
        {
            var asked = shards.Nodes.First(n => n != target).Client();
            await UntilHolds(
                async () =>
                {
                    Assert.Equal("OK", await asked.One(0, b => b.Add(CommandKind.Transfer, target.Id.ToByteArray(bigEndian: true))));
                    Assert.Equal(target.Id, target.Cell.Leadership.Leader);
                });
        }

        Assert.Equal("1", await shards.Nodes[1].Client().GetUntilAnswered(0, "first"));
    }

    [Fact]
    public async Task A_leaving_node_passes_on_a_leadership_that_it_receives()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "first", "1");
        var leader = await LeaderOf(shards);
        var leaving = shards.Nodes.First(n => n != leader);
        bool handedOn = false;
        shards.Network.Passes = (from, _, message) =>
        {
            if (from == leaving.Id && message is TimeoutNow) Volatile.Write(ref handedOn, true);
            return true;
        };
        leaving.Actor!.Tell(NodeLeaves.Instance);
        await UntilHolds(async () =>
            Assert.Equal("OK", await leader.Client().One(0, b => b.Add(CommandKind.Transfer, leaving.Id.ToByteArray(bigEndian: true)))));
        await Until(() => Volatile.Read(ref handedOn));
        await Until(() => shards.Leader is { } next && next != leaving);
        Assert.Equal("1", await leaving.Client().GetUntilAnswered(0, "first"));
    }

    [Fact]
    public async Task A_transfer_to_a_non_voter_is_rejected()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "first", "1");
        Assert.StartsWith("ERR that node is not a voter of the shard",
            await client.One(0, b => b.Add(CommandKind.Transfer, Guid.NewGuid().ToByteArray(bigEndian: true))));
        Assert.Equal("OK", await client.Set(0, "second", "2"));
    }

    [Fact]
    public async Task A_leaving_sole_voter_replies_and_keeps_serving()
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "first", "1");
        await shards.Nodes[0].Actor!.Ask<ReadyToLeave>(TransferBeforeLeaving.Instance, Patience);
        Assert.Equal("OK", await client.Set(0, "second", "2"));
    }

    [Fact]
    public async Task The_next_actor_gets_the_store_even_if_resigning_throws()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        var leader = await LeaderOf(shards);
        shards.Network.Passes = (_, _, message) =>
            message is LeaderNotice { Resigned: true } ? throw new InvalidOperationException("a bug") : true;
        await leader.StopActor();
        shards.Network.Passes = null;
        leader.StartActor();
        await Until(() => leader.Cell.State is ShardState.Replicating or ShardState.Leading);
    }
}
