using Xunit;

namespace Cluster.Replication.Tests;

public sealed class SuspicionTests
{
    private const long Timeout = TestReplica.ElectionTimeout;
    private static readonly Configuration Three = TestReplica.Voters(3);
    private static readonly Guid Leader = TestReplica.Id(0);
    private static readonly Guid One = TestReplica.Id(1);
    private static readonly Guid Two = TestReplica.Id(2);

    [Fact]
    public void Under_an_unannounced_lease_a_closed_connection_ends_only_the_random_part_of_the_timeout()
    {
        TestReplica follower = Following(1);
        long heard = follower.Now;
        follower.Now += 10_000;
        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        Assert.InRange(follower.Core.NextTickAt, heard + 1, heard + Timeout + Timeout / 32);
        follower.Now = heard + Timeout - 1;
        follower.Do(core => core.Tick(follower.Now));
        Assert.Empty(follower.Sent<VoteRequest>());
        follower.Now = heard + Timeout + Timeout / 32;
        follower.Do(core => core.Tick(follower.Now));
        Assert.True(follower.Last<VoteRequest>().PreVote);
    }

    [Fact]
    public void A_silent_leader_is_challenged_within_a_quarter_more_than_the_timeout()
    {
        TestReplica follower = Following(1);
        follower.TickAfter(Timeout - 1);
        Assert.Empty(follower.Sent<VoteRequest>());
        follower.TickAfter(Timeout / 4 + 1);
        Assert.True(follower.Last<VoteRequest>().PreVote);
    }

    [Theory, InlineData(3, true), InlineData(4, false)]
    public void A_closed_connection_releases_a_voter_only_in_the_term_that_has_no_lease(long term, bool isReleased)
    {
        TestReplica follower = Following(1);
        follower.Do(core => core.Receive(Leader, new PullAnswer { Term = new Term(3), HasNoLease = true }, follower.Now));
        follower.Do(core => core.Receive(Leader, TestMessages.Notice(term), follower.Now));
        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(term, preVote: true), follower.Now));
        Assert.Equal(isReleased, follower.Last<VoteReply>().Granted);

        follower.Do(core => core.Receive(Leader, TestMessages.Notice(term), follower.Now));
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(term, preVote: true), follower.Now));
        Assert.False(follower.Last<VoteReply>().Granted);
    }

    [Theory, InlineData(1, false), InlineData(2, true)]
    public void A_second_closing_releases_a_voter_only_if_the_leader_had_restarted(long process, bool isReleased)
    {
        TestReplica follower = Following(1);
        follower.Do(core => core.LinkedWith(Leader, 1));
        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        follower.Now += 2 * Timeout;
        follower.Do(core => core.LinkedWith(Leader, process));
        follower.Do(core => core.Receive(Leader, new PullAnswer { Term = new Term(3), HasNoLease = true }, follower.Now));
        follower.Do(core => core.Receive(Leader, TestMessages.Notice(3), follower.Now));

        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));

        Assert.Equal(isReleased, follower.Last<VoteReply>().Granted);
    }

    [Fact]
    public void Under_an_unannounced_lease_a_closed_connection_releases_no_voter()
    {
        TestReplica follower = Following(1);
        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        follower.Now += Timeout - 1;
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));
        Assert.False(follower.Last<VoteReply>().Granted);
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(4), follower.Now));
        Assert.Equal(new Term(3), follower.Core.Term);
    }

    [Fact]
    public void Under_a_short_lease_a_closed_connection_releases_a_voter_at_the_end_of_its_promise()
    {
        TestReplica follower = Following(1);
        follower.Do(core => core.Receive(Leader, new PullAnswer { Term = new Term(3), HasShortLease = true }, follower.Now));
        long end = follower.Now + ReplicaSettings.PromiseMicros;
        follower.Now += 10_000;
        Assert.Empty(follower.Do(core => core.LinkBroken(Leader, follower.Now)).Sent<VoteRequest>());
        Assert.Equal(end, follower.Core.NextTickAt);

        Assert.Empty(follower.TickAfter(end - 1 - follower.Now).Sent<VoteRequest>());
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));
        Assert.False(follower.Last<VoteReply>().Granted);

        Assert.True(follower.TickAfter(1).Last<VoteRequest>().PreVote);
        Assert.Equal(end + Timeout / 32, follower.Core.NextTickAt);
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));
        Assert.True(follower.Last<VoteReply>().Granted);
    }

    [Fact]
    public void A_leader_that_is_heard_again_is_not_suspected_any_more()
    {
        TestReplica follower = Following(1);
        follower.Do(core => core.LinkBroken(Leader, follower.Now));
        follower.Now += Timeout / 2;
        follower.Do(core => core.Receive(Leader, TestMessages.Notice(3, 2), follower.Now));
        follower.TickAfter(Timeout - 1);
        Assert.Equal(ReplicaRole.Follower, follower.Core.Role);
    }

    [Fact]
    public void The_connection_of_another_than_the_leader_changes_nothing()
    {
        TestReplica follower = Following(1);
        long due = follower.Core.NextTickAt;
        follower.Do(core => core.LinkBroken(Two, follower.Now));
        Assert.Equal(due, follower.Core.NextTickAt);
    }

    [Fact]
    public void One_of_two_simultaneous_pre_candidates_yields()
    {
        TestReplica lower = Asking(1), higher = Asking(2);
        VoteRequest ofLower = lower.Last<VoteRequest>(), ofHigher = higher.Last<VoteRequest>();
        lower.Do(core => core.Receive(Two, ofHigher, lower.Now));
        higher.Do(core => core.Receive(One, ofLower, higher.Now));
        VoteReply toHigher = lower.Last<VoteReply>(), toLower = higher.Last<VoteReply>();
        lower.Do(core => core.Receive(Two, toLower, lower.Now));
        higher.Do(core => core.Receive(One, toHigher, higher.Now));
        Assert.Equal((new Term(3), new Term(4)), (lower.Core.Term, higher.Core.Term));
    }

    [Fact]
    public void A_candidate_that_never_gets_anywhere_holds_up_the_others_once_only()
    {
        TestReplica follower = Following(1);
        follower.Now += 2 * Timeout;
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));
        Assert.True(follower.Last<VoteReply>().Granted);
        follower.TickAfter(Timeout / 8 - 1);
        Assert.Equal(ReplicaRole.Follower, follower.Core.Role);
        follower.Do(core => core.Receive(Two, TestMessages.VoteRequest(3, preVote: true), follower.Now));
        follower.TickAfter(Timeout / 8 + 1);
        Assert.Equal(ReplicaRole.PreCandidate, follower.Core.Role);
    }

    private static TestReplica Asking(int index)
    {
        TestReplica replica = Following(index);
        replica.TickAfter(2 * Timeout);
        Assert.Equal(ReplicaRole.PreCandidate, replica.Core.Role);
        return replica;
    }

    /// <summary>It has just heard the leader of term 3; its pull is long without an answer.</summary>
    private static TestReplica Following(int index)
    {
        var replica = new TestReplica(Three, index);
        replica.Now += 10 * Timeout;
        replica.Do(core => core.Receive(Leader, TestMessages.Notice(3), replica.Now));
        return replica;
    }
}
