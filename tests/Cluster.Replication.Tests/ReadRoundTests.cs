using Xunit;

namespace Cluster.Replication.Tests;

/// <summary>R22 and R23.</summary>
public sealed class ReadRoundTests
{
    private static readonly Guid One = TestReplica.Id(1);
    private static readonly Guid Two = TestReplica.Id(2);
    private static readonly ReplicaSettings Settings = new();

    private long _pulls;

    [Theory, InlineData(3), InlineData(5)]
    public void A_round_asks_only_the_voters_that_completed_the_last_majority(int voters)
    {
        TestReplica leader = AfterRound(voters);
        Assert.Equal(Enumerable.Range(1, voters / 2).Select(TestReplica.Id), Asked(Read(leader)));
    }

    [Fact]
    public void A_read_that_waits_too_long_asks_the_others_and_the_next_one_asks_the_voter_that_answered()
    {
        TestReplica leader = Read(AfterRound(3));
        Assert.InRange(leader.Core.NextTickAt - leader.Now, Settings.ReadPatienceMicros, Settings.ReadPatienceMicros + 100);
        Assert.Equal([Two], Asked(leader.TickAfter(leader.Core.NextTickAt - leader.Now)));
        Assert.True(leader.Core.NextTickAt > leader.Now);

        Assert.Single(Pull(leader, Two, leader.Last(EffectKind.SendPullAnswer).PullAnswer.SentAt).Of(EffectKind.ReadsConfirmed));
        Pull(leader, One, echo: 0);
        Assert.Equal([Two], Asked(Read(leader)));
    }

    [Fact]
    public void A_closed_connection_makes_a_waiting_read_ask_the_others_at_once()
    {
        TestReplica leader = Read(AfterRound(3));
        Assert.Equal([Two], Asked(leader.Do(core => core.LinkBroken(One, leader.Now))));
    }

    [Fact]
    public void Once_per_heartbeat_a_round_asks_all()
    {
        TestReplica leader = AfterRound(3);
        leader.Now += Settings.HeartbeatMicros;
        Assert.Equal([One, Two], Asked(Read(leader)));
    }

    [Theory]
    [InlineData(3, 1, 0, 1, true)]
    [InlineData(2, 1, 0, 1, true)]
    [InlineData(4, 1, 0, 1, false)]
    [InlineData(3, 7, 0, 1, false)]
    [InlineData(3, 1, 1, 1, false)]
    [InlineData(3, 1, 0, 2, false)]
    public void An_endorsement_counts_if_it_completes_a_majority_in_this_term_and_incarnation(
        int voters, int sender, int laterTerms, long incarnation, bool counts)
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(voters), 0).Lead();
        var term = new Term(leader.Core.Term.Value + laterTerms);
        Lsn awaited = leader.Core.ConfirmationOf(TestReplica.Id(sender), term, incarnation);
        Assert.Equal(counts ? leader.Core.Last : Lsn.None, awaited);
        Assert.Equal(0, leader.Core.MemberAt(0).EchoedAt);
    }

    [Fact]
    public void A_leader_that_is_no_voter_any_more_takes_no_endorsement()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(3), 0).LeadHeard();
        leader.Do(core => core.Remove(leader.Node, leader.Now));
        Assert.Equal(Lsn.None, leader.Core.ConfirmationOf(One, leader.Core.Term, 1));
    }

    [Theory, InlineData(3, true, 1), InlineData(2, true, 0), InlineData(3, false, 0)]
    public void A_replica_endorses_only_its_own_term_and_never_in_doubt(long term, bool counts, long expected)
    {
        var follower = new TestReplica(TestReplica.Voters(3), 1, counts: counts);
        follower.Do(core => core.Receive(TestReplica.Id(0), TestMessages.Notice(3), follower.Now));
        Assert.Equal(expected, follower.Core.EndorsementFor(new Term(term)));
    }

    private static TestReplica Read(TestReplica leader) => leader.Do(core => core.RequestRead(leader.Now));

    private static Guid[] Asked(TestReplica leader) => [.. leader.Of(EffectKind.SendPullAnswer).Select(static effect => effect.To)];

    /// <summary>All voters have answered a round, in the order of their ids, and have a pull waiting.</summary>
    private TestReplica AfterRound(int voters)
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(voters), 0).Lead();
        for (int i = 1; i < voters; i++)
            Pull(leader, TestReplica.Id(i), echo: 0);
        List<Effect> questions = Read(leader).Of(EffectKind.SendPullAnswer);
        Assert.Equal(voters - 1, questions.Count);
        foreach (Effect question in questions)
            Pull(leader, question.To, question.PullAnswer.SentAt);
        return leader;
    }

    private TestReplica Pull(TestReplica leader, Guid from, long echo) =>
        leader.Do(core => core.Receive(from, leader.Pull(++_pulls, 1, echo) with { Applied = core.Commit }, leader.Now));
}
