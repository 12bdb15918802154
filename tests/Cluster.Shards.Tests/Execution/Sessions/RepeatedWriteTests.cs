using Cluster.Shards.Batches.Sessions;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Execution.Sessions;

/// <summary>Writes that a leader finds in its session table.</summary>
public sealed class RepeatedWriteTests : ShardTestKit
{
    public static TheoryData<string, string> PoliciesAndCauses()
    {
        var cases = new TheoryData<string, string>();
        foreach (string policy in (string[])["all", "ack-n 4", "regions 2"])
        {
            foreach (string cause in (string[])["client", "transfer", "failover"]) cases.Add(policy, cause);
        }

        return cases;
    }

    [Theory, Trait("Tier", "2")]
    [MemberData(nameof(PoliciesAndCauses))]
    [Trait("Guarantee", "G12")]
    public async Task A_repeated_write_is_answered_only_when_its_policy_is_met(string policy, string cause)
    {
        using var shards = new TestShards(Sys, nodes: 5, settings: s => s with { WriteTimeout = Patience }) { Regions = [0, 0, 0, 0, 1] };
        shards.StartAll();
        var (leader, origin, far) = (shards.Nodes[0], shards.Nodes[1], shards.Nodes[4]);
        await MoveLeader(leader);
        var client = origin.Client();
        Assert.True(WritePolicy.TryParse(policy, out var parsed));
        (client.Session, client.Policy) = (new ConnectionSession(), parsed);
        await client.SetUntilAcknowledged(0, "n", "0");

        shards.Network.Isolate(far.Id);
        var name = NewName();
        var write = client.One(0, Increment);
        await UntilHolds(async () => Assert.Equal("1", await origin.Client().Get(0, "n")));
        if (cause == "client") write = client.One(0, Increment);
        else if (cause == "transfer") await MoveLeader(shards.Nodes[2]);
        else await leader.Kill();

        // Both follow the repetition in its stream, so a commit and a leadership round have passed since.
        await origin.Client().SetUntilAcknowledged(0, "later", "1");
        Assert.Equal("1", await origin.Client().GetUntilAnswered(0, "n"));
        Assert.False(write.IsCompleted, "answered while the fifth voter lacks the record");

        if (cause == "failover") leader.Start();
        shards.Network.Reconnect(far.Id);
        Assert.Equal("1", await write);

        void Increment(CommandBatch batch)
        {
            batch.Arguments.AddWithNumber(CommandKind.Increment, "n"u8, 1);
            if (cause == "client") batch.Attempt.NameWrite(name);
        }
    }

    [Theory]
    [InlineData(CommandKind.Set, "a")]
    [InlineData(CommandKind.Append, "a")]
    [InlineData(CommandKind.Delete, "a")]
    [InlineData(CommandKind.Delete, "missing")]
    [Trait("Guarantee", "G33")]
    internal async Task Another_command_under_a_used_sequence_changes_nothing(CommandKind first, string key)
    {
        using var shards = new TestShards(Sys, nodes: 1);
        shards.StartAll();
        var client = shards.Nodes[0].Client();
        await client.SetUntilAcknowledged(0, "a", "1");
        await client.SetUntilAcknowledged(0, "b", "kept");
        var name = NewName();
        await client.One(0, batch =>
        {
            batch.Add(first, TestClient.Bytes(key));
            batch.Attempt.NameWrite(name);
        });

        string[] replies = await client.Submit(0, batch =>
        {
            batch.Add(CommandKind.Delete, "a"u8);
            batch.Add(CommandKind.Delete, "b"u8);
            batch.Attempt.NameWrite(name);
        });

        Assert.Equal("kept", await client.Get(0, "b"));
        Assert.All(replies, reply => Assert.StartsWith("APPLIED", reply));
    }

    private static NamedWrite NewName() => new(Guid.ParseExact(NamedWrite.NewId(new(TimeProvider.System)), "N"), 1);
}
