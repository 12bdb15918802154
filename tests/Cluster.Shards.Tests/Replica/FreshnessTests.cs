using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Replica;

public sealed class FreshnessTests : PartTestKit
{
    [Fact]
    public void The_age_counts_from_the_pull_once_the_leaders_commit_is_reached()
    {
        Follow(Second);
        Parts.Follower.Freshness.Answered(commit: new Lsn(1), askedAt: Now);
        Assert.Null(Parts.Follower.Freshness.AgeAt(Now));
        Assert.False(Parts.Follower.Freshness.IsComplete);
        CommitRecord(term: 1);
        Parts.Follower.Freshness.CommitAdvanced();
        Assert.Equal(700, Parts.Follower.Freshness.AgeAt(Now + 700));
        Assert.True(Parts.Follower.Freshness.IsComplete);
    }

    [Fact]
    public void A_commit_of_an_earlier_term_proves_no_freshness()
    {
        Follow(Second);
        Follow(Third);
        CommitRecord(term: 1);
        Parts.Follower.Freshness.Answered(commit: new Lsn(1), askedAt: Now);
        Assert.Null(Parts.Follower.Freshness.AgeAt(Now));
    }

    [Fact]
    public void Only_the_leaders_reply_to_the_newest_pull_counts()
    {
        Follow(Second);
        Parts.Follower.Freshness.PullSent(number: 7, Now);
        var answer = new PullAnswer { Number = 7, Term = Core.Term };
        Assert.Equal(Now, Parts.Follower.Freshness.AskedAt(Second, answer));
        Assert.Equal(0, Parts.Follower.Freshness.AskedAt(Third, answer));
        Assert.Equal(0, Parts.Follower.Freshness.AskedAt(Second, answer with { Number = 6 }));
    }

    [Fact]
    public void A_reply_that_is_sent_ahead_counts_from_a_pull_that_the_leader_had_received()
    {
        Follow(Second);
        var answer = new PullAnswer { Number = 8, Term = Core.Term, IsAhead = true };
        Parts.Follower.Freshness.PullSent(number: 6, Now);
        Assert.Equal(Now, Parts.Follower.Freshness.AskedAt(Second, answer with { Number = 6 }));

        foreach (int number in (int[])[7, 8, 9]) Parts.Follower.Freshness.PullSent(number, Now + number);
        Assert.Equal(Now + 7, Parts.Follower.Freshness.AskedAt(Second, answer));

        Parts.Follower.Freshness.PullSent(number: 10, Now + 10);
        Assert.Equal(0, Parts.Follower.Freshness.AskedAt(Second, answer with { Number = 9 }));
        Assert.Equal(Now + 10, Parts.Follower.Freshness.AskedAt(Second, answer with { Number = 10 }));
    }
}
