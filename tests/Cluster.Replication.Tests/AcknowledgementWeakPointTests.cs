using Xunit;

namespace Cluster.Replication.Tests;

/// <summary>Elections and acknowledgements in cases that replicated stores commonly get wrong.</summary>
public sealed class AcknowledgementWeakPointTests
{
    private static readonly Guid One = TestReplica.Id(1);
    private static readonly Guid Two = TestReplica.Id(2);
    private static readonly Guid Stranger = TestReplica.Id(7);

    private static readonly WritePolicy[] Waiting =
        [WritePolicy.Quorum, WritePolicy.AckN(1), WritePolicy.AckN(2), WritePolicy.All, WritePolicy.Regions(2)];

    /// <summary>A voter's commit LSN may be outdated: its copy may have committed later records.</summary>
    [Fact]
    [Trait("Guarantee", "G22")]
    public void A_voter_rejects_a_shorter_log_even_beyond_its_known_commit_LSN()
    {
        var voter = new TestReplica(TestReplica.Voters(3), 1, TestReplica.Timeline((1, 1)), new Lsn(10), commit: new Lsn(4));
        voter.Now += TestReplica.ElectionTimeout;
        VoteReply question = Asked(voter, TestMessages.VoteRequest(1, lastLsn: 9, lastTerm: 1, preVote: true));
        Assert.False(question.Granted);
        VoteReply lacking = Asked(voter, TestMessages.VoteRequest(2, lastLsn: 9, lastTerm: 1));
        Assert.Equal((new Term(2), false), (lacking.Term, lacking.Granted));
        VoteReply whole = Asked(voter, TestMessages.VoteRequest(2, lastLsn: 10, lastTerm: 1));
        Assert.True(whole.Granted);
    }

    [Fact]
    [Trait("Guarantee", "G7")]
    public void A_leader_whose_disk_has_failed_sends_and_commits_nothing_more()
    {
        TestReplica leader = Regional(new TestReplica(TestReplica.Voters(3), 0)).Lead().Append(1);
        leader.Do(core => core.Receive(One, leader.Pull(1, 1), leader.Now));
        PullAnswer read = leader.Last(EffectKind.AnswerWithRecords).PullAnswer;
        leader.Do(core => core.StorageFailed(leader.Now));
        // This includes a read that began before the disk failed.
        Assert.False(leader.Core.TryCompleteAnswer(ref read, new Lsn(2)));
        leader.Do(core => core.Receive(Two, leader.Pull(1, 1), leader.Now));
        Assert.Empty(leader.Of(EffectKind.AnswerWithRecords));
        leader.AckAll();
        Assert.Equal(new Lsn(1), leader.Core.Commit);
        Assert.All(Waiting, policy => Assert.Equal(Lsn.None, leader.Core.ReachedBy(policy)));
    }

    [Theory]
    [InlineData("of a node that is no replica")]
    [InlineData("of another incarnation")]
    [InlineData("of an older term")]
    [InlineData("of a record of another term")]
    [InlineData("above the head")]
    [Trait("Guarantee", "G13")]
    public void An_invalid_acknowledgement_releases_no_write(string which)
    {
        TestReplica leader = Regional(new TestReplica(TestReplica.Voters(3), 0, TestReplica.Timeline((1, 1)), new Lsn(3))).Lead().Append(1);
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));
        Lsn before = leader.Core.Commit;
        Ack proper = leader.Ack(leader.Core.Last.Value);
        Ack ack = which switch
        {
            "of another incarnation" => proper with { Incarnation = 2 },
            "of an older term" => proper with { Term = new Term(1) },
            "of a record of another term" => proper with { DurableTerm = new Term(1) },
            "above the head" => proper with { Durable = leader.Core.Last.Next },
            _ => proper,
        };
        Guid[] senders = which == "of a node that is no replica" ? [Stranger, TestReplica.Id(8)] : [One, Two];
        foreach (Guid sender in senders)
            leader.Do(core => core.Receive(sender, ack, leader.Now));
        Assert.All(Waiting, policy => Assert.Equal(before, leader.Core.ReachedBy(policy)));
        // The leader tracks no unregistered node.
        Assert.Equal(2, leader.Core.MemberCount);
        Assert.Equal((before, before), (leader.Core.MemberAt(0).Durable, leader.Core.MemberAt(1).Durable));
        foreach (Guid sender in (Guid[])[One, Two])
            leader.Do(core => core.Receive(sender, proper, leader.Now));
        Assert.All(Waiting, policy => Assert.Equal(leader.Core.Last, leader.Core.ReachedBy(policy)));
    }

    [Fact]
    [Trait("Guarantee", "G13")]
    public void Records_that_a_replica_has_only_applied_do_not_count_as_durable()
    {
        TestReplica leader = Regional(new TestReplica(TestReplica.Voters(3), 0)).Lead().Append(4);
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));
        foreach (Guid sender in (Guid[])[One, Two])
            leader.Do(core => core.Receive(
                sender, leader.Pull(1, 5) with { Applied = new Lsn(5), Durable = new Lsn(2), DurableTerm = core.LastTerm }, leader.Now));
        Assert.All(Waiting, policy => Assert.Equal(new Lsn(2), leader.Core.ReachedBy(policy)));
    }

    [Fact]
    [Trait("Guarantee", "G13")]
    public void A_new_learner_counts_for_no_policy()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(2), 0).LeadHeard();
        leader.Core.RegionsChanged(new Dictionary<Guid, int> { [leader.Node] = 0, [One] = 0, [Two] = 1 });
        leader.Do(core => core.AddReplica(Two, vote: true, leader.Now)).Append(1);
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));
        leader.Do(core => core.Receive(One, leader.Ack(core.Last.Value), leader.Now));
        Lsn record = leader.Core.Last;
        Assert.Equal(record, leader.Core.Commit);
        Assert.Equal((Lsn.None, Lsn.None), (leader.Core.ReachedBy(WritePolicy.Regions(2)), leader.Core.ReachedBy(WritePolicy.AckN(2))));
        Assert.Equal(Lsn.None, leader.Core.MemberAt(1).Durable);
        // As a learner it counts for nothing, however much it holds.
        Member newcomer = Assert.Single(leader.Core.Configuration.Learners);
        leader.Do(core => core.Receive(Two, leader.Ack(1, incarnation: newcomer.Incarnation), leader.Now));
        Assert.Equal(new Lsn(1), leader.Core.MemberAt(1).Durable);
        Assert.Equal(Lsn.None, leader.Core.ReachedBy(WritePolicy.Regions(2)));
    }

    [Fact]
    [Trait("Guarantee", "G1"), Trait("Guarantee", "G13")]
    public void A_new_leader_counts_only_copies_acknowledged_in_its_term()
    {
        TestReplica leader =
            Regional(new TestReplica(TestReplica.Voters(3), 0, TestReplica.Timeline((1, 1)), new Lsn(50), commit: new Lsn(20))).Elect();
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));
        Assert.Equal(new Lsn(20), leader.Core.Commit);
        Assert.Equal(Lsn.None, leader.Core.ReachedBy(WritePolicy.AckN(1)));
        Assert.Equal(Lsn.None, leader.Core.ReachedBy(WritePolicy.All));
        Assert.Equal(Lsn.None, leader.Core.ReachedBy(WritePolicy.Regions(2)));
        leader.Do(core => core.Receive(One, leader.Ack(51), leader.Now));
        Assert.Equal((new Lsn(51), new Lsn(51), Lsn.None),
            (leader.Core.Commit, leader.Core.ReachedBy(WritePolicy.AckN(1)), leader.Core.ReachedBy(WritePolicy.All)));
    }

    /// <summary>The leader in one region, the other two voters in a second one.</summary>
    private static TestReplica Regional(TestReplica replica)
    {
        replica.Core.RegionsChanged(new Dictionary<Guid, int> { [replica.Node] = 0, [One] = 1, [Two] = 1, [Stranger] = 1 });
        return replica;
    }

    /// <summary>Asks again if the voter had to save a new term first.</summary>
    private static VoteReply Asked(TestReplica voter, VoteRequest request)
    {
        voter.Do(core => core.Receive(Two, request, voter.Now));
        if (voter.Sent<VoteReply>().Count == 0)
            voter.Do(core => core.Receive(Two, request, voter.Now));
        return voter.Last<VoteReply>();
    }
}
