using Xunit;

namespace Cluster.Replication.Tests;

public sealed class ReaderTests
{
    private static readonly Guid Reader = TestReplica.Id(3);
    private static readonly Configuration WithReader = TestReplica.Voters(3).WithReader(Reader);

    [Fact]
    [Trait("Guarantee", "G46")]
    public void A_reader_that_has_caught_up_counts_for_no_policy_and_is_not_promoted()
    {
        var leader = new TestReplica(WithReader, 0).LeadHeard().Append(1);
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));

        for (int round = 0; round < 3; round++)
            leader.Do(core => core.Receive(Reader, leader.Ack(2, incarnation: 2), leader.Now));

        Assert.Equal((new Lsn(1), new Lsn(1)), (leader.Core.Commit, leader.Core.ReachedBy(WritePolicy.AckN(1))));
        leader.Append(1).Do(core => core.FlushedThrough(core.Last, leader.Now)).AckAllVoters();
        Assert.Equal(new Lsn(3), leader.Core.ReachedBy(WritePolicy.All));
        Assert.True(leader.Core.Configuration.IsReader(Reader));
    }

    [Fact]
    public void A_voter_that_becomes_a_reader_keeps_its_incarnation_and_lowers_the_majority()
    {
        var leader = new TestReplica(TestReplica.Voters(4), 0).LeadHeard();

        leader.Do(core => Assert.Equal(MembershipVerdict.Started, core.MakeReader(Reader, leader.Now)));

        Assert.Equal(new Member(Reader, 1), Assert.Single(leader.Core.Configuration.Learners));
        Assert.Equal((0, 2), (leader.Core.Configuration.Promoting, leader.Core.Configuration.Majority));
    }

    [Fact]
    public void The_only_voter_becomes_no_reader()
    {
        var leader = new TestReplica(TestReplica.Voters(1), 0).TickAfter(2 * TestReplica.ElectionTimeout);

        leader.Do(core => Assert.Equal(MembershipVerdict.LastVoter, core.MakeReader(leader.Node, leader.Now)));
    }

    [Fact]
    public void A_reader_forgets_a_silent_leader_asks_for_no_vote_and_follows_the_next_notice()
    {
        var reader = new TestReplica(TestReplica.Voters(4).WithReader(Reader), 3);
        reader.Do(core => core.Receive(TestReplica.Id(0), TestMessages.Notice(1), reader.Now));

        reader.TickAfter(2 * TestReplica.ElectionTimeout);

        Assert.Null(reader.Core.Leader);
        Assert.Empty(reader.Sent<VoteRequest>());
        reader.Do(core => core.Receive(TestReplica.Id(0), TestMessages.Notice(1, sentAt: 2), reader.Now));
        Assert.Single(reader.Sent<Pull>());
    }

    [Fact]
    public void Records_gather_for_a_reader_that_has_just_had_the_whole_log()
    {
        var leader = new TestReplica(WithReader, 0).LeadHeard();
        leader.Do(core => core.Receive(Reader, leader.Pull(1, 0, incarnation: 2), leader.Now));
        var first = leader.CompleteLastAnswer(leader.Core.Last);
        leader.Do(core => core.SendsAnswer(Reader, ref first, bytes: 100, leader.Now));
        leader.Do(core => core.Receive(Reader, leader.Pull(2, 1, incarnation: 2), leader.Now));

        Assert.Empty(leader.Append(1).Of(EffectKind.AnswerWithRecords));

        Assert.Equal(Reader, Assert.Single(leader.TickAfter(leader.Core.NextTickAt - leader.Now).Of(EffectKind.AnswerWithRecords)).To);
    }
}
