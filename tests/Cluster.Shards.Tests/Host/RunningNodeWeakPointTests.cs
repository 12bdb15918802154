using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Host;

/// <summary>Recovery steps that must run automatically in a node, on real files.</summary>
public sealed class RunningNodeWeakPointTests : ShardTestKit
{
    [Fact, Trait("Tier", "2")]
    [Trait("Guarantee", "G20"), Trait("Guarantee", "G22"), Trait("Guarantee", "G32")]
    public async Task Election_and_truncation_happen_without_an_operator()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "common", "1");
        var old = await LeaderOf(shards);
        shards.Network.Isolate(old.Id);
        // Only the old leader has this write. Its policy allows a failover to lose it.
        var writer = old.Client();
        writer.Policy = WritePolicy.Local;
        Assert.True(
            NamedWrite.TryReadId(TestClient.Bytes(NamedWrite.NewId(new(TimeProvider.System))), new(TimeProvider.System), out var session));
        bool kept = await SetNamed(writer) == "OK";
        var (lsn, term) = (old.Cell.AppendedLsn, old.Cell.Leadership.Term);
        var others = shards.Nodes.Where(n => n != old).ToArray();
        await others[0].Client().SetUntilAcknowledged(0, "common", "2");

        shards.Network.Reconnect(old.Id);
        var reader = old.Client();
        reader.ReadOnly = true;
        await UntilHolds(async () => Assert.Equal("2", await reader.Get(0, "common")));
        Assert.Equal("nil", await reader.GetUntilAnswered(0, "alone"));
        // A machine that pauses may depose it before the write: then there was nothing to save.
        if (!kept) return;
        Assert.NotEmpty(Directory.GetFiles(old.ShardFolder, "cut-*.tail"));
        Assert.StartsWith("BOOKMARKLOST ", await reader.WaitBookmark(0, lsn, term, TimeSpan.FromSeconds(10)));
        // The truncation also removed the write from its session, so the repetition is applied.
        writer.Policy = WritePolicy.Quorum;
        await UntilHolds(async () => Assert.Equal("OK", await SetNamed(writer)));
        Assert.Equal("sent again", await others[0].Client().GetUntilAnswered(0, "alone"));

        Task<string> SetNamed(TestClient client) => client.One(0, b =>
        {
            b.Add(CommandKind.Set, "alone"u8, client.Policy == WritePolicy.Local ? "lost at the failover"u8 : "sent again"u8);
            b.Attempt.NameWrite(new NamedWrite(session, 1));
        });
    }

    [Fact]
    [Trait("Guarantee", "G22")]
    public async Task A_replica_can_stop_while_its_leader_is_unreachable()
    {
        using var shards = new TestShards(Sys, nodes: 3);
        shards.StartAll();
        await shards.Nodes[0].Client().SetUntilAcknowledged(0, "a", "1");
        var leader = await LeaderOf(shards);
        var waiting = shards.Nodes.First(n => n != leader);
        // All messages to it are lost, without a notice of a broken link.
        shards.Network.Passes = (_, to, _) => to != waiting.Id;
        await waiting.StopActor();
        shards.Network.Passes = null;
        waiting.StartActor();
        var reader = waiting.Client();
        reader.ReadOnly = true;
        await UntilHolds(async () => Assert.Equal("1", await reader.Get(0, "a")));
    }
}
