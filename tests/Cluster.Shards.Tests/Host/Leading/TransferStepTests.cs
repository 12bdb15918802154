using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

public sealed class TransferStepTests : PartTestKit
{
    public TransferStepTests() => Lead();

    [Fact]
    public void The_target_is_the_willing_voter_that_leads_the_fewest_shards()
    {
        Node.Services.Directory[1].Leadership = new ShardLeadership(1, Second);
        Assert.Equal(Third, Parts.Transfer.ChooseTarget(Now));
        Parts.Registry.Receive(Third, new ReplicaStatusMessage(ShardState.Stopping, 0, 0, 0, 0), Now);
        Assert.Equal(Second, Parts.Transfer.ChooseTarget(Now));
    }

    [Theory]
    [InlineData(true, "OK")]
    [InlineData(false, "TRYAGAIN")]
    public void The_reply_waits_for_the_next_leader_and_says_whether_it_is_the_target(bool targetWins, string reply)
    {
        Parts.Transfer.Execute(Batch(CommandKind.Transfer), Second, Now);
        Commit();
        Assert.True(Parts.Transfer.IsAnnounced);
        Assert.Empty(Replies);
        Follow(targetWins ? Second : Third);
        Assert.StartsWith(reply, Assert.Single(Replies));
        Assert.False(Parts.Transfer.IsAnnounced);
    }

    [Fact]
    public void A_leaving_node_gets_its_reply_even_if_no_voter_takes_over()
    {
        Parts.Transfer.BeforeLeaving(Node, Now);
        Assert.DoesNotContain(ReadyToLeave.Instance, Node.Mailbox);
        Parts.Transfer.Tick(Now + 2_000_000);
        Assert.Contains(ReadyToLeave.Instance, Node.Mailbox);
    }
}
