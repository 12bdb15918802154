using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

public sealed class ForwardingDuringTransferTests : ForwardStreamFixture
{
    [Fact]
    [Trait("Guarantee", "G25")]
    public void Batches_wait_during_a_leadership_transfer_and_none_is_rejected()
    {
        Leads(Leader, 1);
        Submit("a");
        DeliverAll();
        BeginLeadershipTransfer();
        Submit("b", "c");
        Sender.Tick(now: 300_000);
        Assert.All(Link.Sent, sent => Assert.Equal(0, ((ForwardRequest)sent.Message).Term)); // questions for the leader only
        Link.Sent.Clear();

        Leads(Other, 2, 310_000);
        DeliverAll();
        Assert.Equal(["a", "b", "c"], Applied);
        Assert.Equal(["a=OK", "b=OK", "c=OK"], Caller.Completed);
    }

    [Fact]
    public void A_batch_in_flight_at_the_start_of_a_transfer_goes_to_the_next_leader()
    {
        Leads(Leader, 1);
        Submit("a");
        BeginLeadershipTransfer(); // says that nothing was accepted from "a" on
        Link.Sent.Clear();
        Leads(Other, 2, 10_000);
        Submit("b");
        DeliverAll();
        Assert.Equal(["a", "b"], Applied);
        Assert.Equal(["a=OK", "b=OK"], Caller.Completed);
    }

    [Fact]
    [Trait("Guarantee", "G25")]
    public void Forwarding_resumes_after_a_failed_transfer()
    {
        Leads(Leader, 1);
        Submit("a");
        DeliverAll();
        BeginLeadershipTransfer();
        Submit("b");
        Receiver.ResumeLeading();
        Tell(ForwardOutcome.Refused);
        DeliverAll();
        Assert.Equal(["a", "b"], Applied);
    }

    [Fact]
    public void A_sender_discovers_a_failed_transfer_by_probing()
    {
        Leads(Leader, 1);
        Submit("a");
        DeliverAll();
        BeginLeadershipTransfer();
        Submit("b");
        Receiver.ResumeLeading();
        for (int i = 1; i <= 3; i++) Sender.Tick(now: i * 200_000);
        DeliverAll();
        Assert.Equal(["a", "b"], Applied);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_old_leaders_reply_still_counts_after_a_transfer(bool noticeCameFirst)
    {
        var accepted = AcceptWrite();
        if (noticeCameFirst) BeginLeadershipTransfer();
        else Sender.TransferBegan(term: 1);
        Submit("b");
        Sender.NoLeader(2);
        Leads(Other, 2);
        Assert.Empty(Link.Sent);

        accepted.Batch.Replies.SetBulk(0, "first reply"u8);
        var replies = new byte[accepted.Batch.Codec.RepliesBytes];
        accepted.Batch.Codec.WriteReplies(replies);
        var answer = new ForwardReply(accepted.Stream, accepted.Number, ForwardOutcome.Answered, 1, Leader, null, replies);
        Sender.Receive(Leader, answer, now: 0);
        DeliverAll();
        Assert.Equal(["a=first reply", "b=OK"], Caller.Completed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Batches_stay_in_order_when_the_leader_dies_during_a_transfer(bool linkBreaks)
    {
        AcceptWrite();
        BeginLeadershipTransfer();
        Submit("b");
        Leads(Other, 2);
        if (linkBreaks) Sender.LinkBroken(Leader);
        else Sender.Tick(now: 500_000);
        Assert.True(((ForwardRequest)Link.Sent[0].Message).Batch.Attempt.MayBeAppended);
        DeliverAll();
        Assert.Equal(["a=OK", "b=OK"], Caller.Completed);
    }
}
