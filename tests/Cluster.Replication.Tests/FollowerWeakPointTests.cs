using Xunit;

namespace Cluster.Replication.Tests;

/// <summary>Following a leader in cases that replicated stores commonly get wrong.</summary>
public sealed class FollowerWeakPointTests
{
    private static readonly Configuration Three = TestReplica.Voters(3);
    private static readonly Guid Leader = TestReplica.Id(0);
    private static readonly Guid Next = TestReplica.Id(2);

    /// <summary>A position stored apart from the data could cause duplicates or a gap after a crash.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    [InlineData(1007)]
    [Trait("Guarantee", "G23")]
    public void A_restarted_replica_pulls_from_the_end_of_its_log(long last)
    {
        TestReplica replica = Following(1, last);
        Pull pull = replica.Last<Pull>();
        Assert.Equal((new Lsn(last), new Lsn(last)), (pull.After, pull.Durable));
        // Records that arrive again are not appended twice.
        if (last > 0)
            replica.Do(core => core.Receive(Leader, Records(pull with { After = new Lsn(last - 1) }, last + 5), replica.Now));
        Assert.Equal(new Lsn(last), replica.Core.Last);
    }

    [Fact]
    [Trait("Guarantee", "G23")]
    public void Records_are_acknowledged_as_soon_as_they_are_flushed()
    {
        TestReplica replica = Following(1, 0);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 1), replica.Now));
        replica.Do(core => core.FlushedThrough(new Lsn(1), replica.Now));
        Assert.Equal(new Lsn(1), replica.Last<Ack>().Durable);
    }

    [Fact]
    [Trait("Guarantee", "G22")]
    public void Records_from_a_deposed_leader_are_ignored()
    {
        TestReplica replica = Following(5, 3);
        Pull old = replica.Last<Pull>();
        replica.Do(core => core.Receive(Next, TestMessages.Notice(6), replica.Now));
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(old, 4), replica.Now));
        replica.Do(core => core.Receive(Leader, Records(pull with { Term = old.Term }, 4), replica.Now));
        replica.Do(core => core.Receive(Leader, TestMessages.Notice(5, sentAt: 100), replica.Now));
        Assert.Equal((new Lsn(3), Next, new Term(6)), (replica.Core.Last, replica.Core.Leader, replica.Core.Term));
        // The old leader is notified of the newer term.
        Assert.Equal(new Term(6), replica.Last<Ack>().Term);
        replica.Do(core => core.Receive(Next, Records(pull, 4), replica.Now));
        Assert.Equal(new Lsn(4), replica.Core.Last);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Guarantee", "G22")]
    public void A_replica_follows_the_next_leader_after_a_resignation(bool sameNode)
    {
        TestReplica replica = Following(1, 3);
        replica.Do(core => core.Receive(Leader, TestMessages.Notice(1, sentAt: 2) with { Resigned = true }, replica.Now));
        Assert.Null(replica.Core.Leader);
        Guid next = sameNode ? Leader : Next;
        replica.Do(core => core.Receive(next, TestMessages.Notice(2), replica.Now));
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(next, Records(pull, 4), replica.Now));
        Assert.Equal(new Lsn(4), replica.Core.Last);
    }

    [Fact]
    [Trait("Guarantee", "G22")]
    public void A_resignation_starts_an_election_without_a_full_timeout()
    {
        TestReplica replica = Following(1, 3);
        replica.Do(core => core.Receive(Leader, TestMessages.Notice(1, sentAt: 2) with { Resigned = true }, replica.Now));
        replica.TickAfter(TestReplica.ElectionTimeout / 8);
        Assert.NotEmpty(replica.Sent<VoteRequest>());
    }

    /// <summary>The highest position ever seen says nothing of what lies before it.</summary>
    [Fact]
    [Trait("Guarantee", "G23")]
    public void Records_after_a_gap_are_ignored_and_the_gap_is_pulled_again()
    {
        TestReplica replica = Following(1, 3);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull with { After = new Lsn(5) }, 9), replica.Now));
        Assert.Equal(new Lsn(3), replica.Core.Last);
        replica.TickAfter(5 * TestReplica.ElectionTimeout / 6);
        Assert.Equal(new Lsn(3), replica.Last<Pull>().After);
    }

    [Fact]
    [Trait("Guarantee", "G22")]
    public void An_unanswered_pull_is_repeated_and_then_an_election_starts()
    {
        TestReplica replica = Following(1, 3);
        long number = replica.Last<Pull>().Number;
        replica.TickAfter(5 * TestReplica.ElectionTimeout / 6);
        Assert.Equal(number + 1, replica.Last<Pull>().Number);
        replica.TickAfter(2 * TestReplica.ElectionTimeout);
        Assert.NotEmpty(replica.Sent<VoteRequest>());
    }

    /// <summary>Skipping a failed append would leave a gap.</summary>
    [Fact]
    [Trait("Guarantee", "G23")]
    public void A_record_that_could_not_be_appended_is_pulled_again()
    {
        TestReplica replica = Following(1, 3);
        replica.RefuseRecords = true;
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 4), replica.Now));
        replica.Do(core => core.Receive(Leader, Records(pull with { After = new Lsn(4) }, 5), replica.Now));
        Assert.Equal(new Lsn(3), replica.Core.Last);
        replica.RefuseRecords = false;
        replica.TickAfter(TestReplica.ElectionTimeout / 8);
        pull = replica.Last<Pull>();
        Assert.Equal((new Lsn(3), new Lsn(3)), (pull.After, pull.Durable));
        replica.Do(core => core.Receive(Leader, Records(pull, 5), replica.Now));
        Assert.Equal(new Lsn(5), replica.Core.Last);
    }

    /// <summary>A replica with records of term 1 that has just heard a leader.</summary>
    private static TestReplica Following(long term, long last)
    {
        var replica = new TestReplica(Three, 1, last > 0 ? TestReplica.Timeline((1, 1)) : null, new Lsn(last));
        return replica.Do(core => core.Receive(Leader, TestMessages.Notice(term), replica.Now));
    }

    private static PullAnswer Records(in Pull pull, long last) => new()
    {
        Number = pull.Number,
        Term = pull.Term,
        After = pull.After,
        Last = new Lsn(last),
        SentAt = 5,
        TermStarts = pull.AfterTerm == pull.Term ? null : [new TermStart(pull.Term, pull.After.Next)],
    };
}
