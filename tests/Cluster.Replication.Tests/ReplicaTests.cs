using Xunit;

namespace Cluster.Replication.Tests;

public sealed class ReplicaTests
{
    private static readonly Configuration Three = TestReplica.Voters(3);
    private static readonly Guid Leader = TestReplica.Id(0);

    [Fact]
    [Trait("Guarantee", "G22")]
    public void A_late_answer_is_not_applied_after_the_log_has_changed()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1)), new Lsn(3));
        Pull first = replica.Last<Pull>();
        // The first pull is given up; the second is answered; then the answer to the first arrives after all.
        replica.TickAfter(TestReplica.ElectionTimeout * 9 / 10);
        Pull second = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(second, 4, (5, 4)), replica.Now));
        Assert.Equal(new Lsn(4), replica.Core.Last);
        replica.Do(core => core.Receive(Leader, Records(first, 6, (5, 4)), replica.Now));
        Assert.Equal(new Lsn(4), replica.Core.Last);
    }

    [Fact]
    public void An_overdue_answer_is_applied_while_the_pull_is_only_repeated_and_the_next_pull_starts_over()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1)), new Lsn(3));
        Pull first = replica.Last<Pull>();
        replica.TickAfter(TestReplica.ElectionTimeout * 9 / 10);
        Pull second = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(first, 4, (5, 4)), replica.Now));
        Assert.Equal((new Lsn(4), false), (replica.Last<Pull>().After, replica.Last<Pull>().Continues));
        replica.Do(core => core.Receive(Leader, Records(second, 6, (5, 4)), replica.Now));
        Assert.Equal(new Lsn(4), replica.Core.Last);
    }

    [Fact]
    [Trait("Guarantee", "G23")]
    public void An_answer_that_comes_twice_is_applied_once()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 2, (1, 1)), replica.Now));
        replica.Do(core => core.Receive(Leader, Records(pull, 2, (1, 1)), replica.Now));
        Assert.Empty(replica.Of(EffectKind.AppendRecords));
    }

    [Fact]
    public void A_diverged_replica_converges_in_one_round()
    {
        // Common: 1..3 of term 1. Own: 4..6 of term 2, 7..9 of term 4. Leader: 4..5 of term 3, from 6 on term 5.
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1), (2, 4), (4, 7)), new Lsn(9), commit: new Lsn(2));
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Diverged(pull, 12, (1, 1), (3, 4), (5, 6)), replica.Now));
        Assert.Equal(new Lsn(3), replica.Last(EffectKind.TruncateAfter).Lsn);
        Assert.Equal(new Lsn(3), replica.Last<Pull>().After);
        Assert.Equal(new Term(1), replica.Last<Pull>().AfterTerm);
    }

    [Fact]
    public void A_replica_stops_rather_than_truncate_committed_records()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1), (2, 4)), new Lsn(6), commit: new Lsn(5));
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Diverged(pull, 12, (1, 1), (3, 4), (5, 6)), replica.Now));
        Assert.Empty(replica.Of(EffectKind.TruncateAfter));
        Assert.Equal(new Lsn(3), replica.Last(EffectKind.Diverged).Lsn);
        Assert.Equal(long.MaxValue, replica.Core.NextTickAt);
        replica.TickAfter(100 * TestReplica.ElectionTimeout);
        Assert.Empty(replica.Effects);
    }

    [Fact]
    public void A_shorter_leader_proves_no_conflict()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1)), new Lsn(6));
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Diverged(pull, 4, (1, 1)), replica.Now));
        Assert.Empty(replica.Of(EffectKind.TruncateAfter));
        Assert.Equal(new Lsn(6), replica.Core.Last);
    }

    [Fact]
    public void Nothing_is_acknowledged_or_voted_during_a_truncation()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1), (2, 4)), new Lsn(6), flushed: new Lsn(3));
        replica.HoldTruncations = true;
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Diverged(pull, 12, (1, 1), (5, 4)), replica.Now));
        replica.Do(core => core.FlushedThrough(new Lsn(6), replica.Now));
        Assert.Empty(replica.Effects);
        replica.TickAfter(5 * TestReplica.ElectionTimeout);
        Assert.Empty(replica.Sent<VoteRequest>());
        replica.Release();
        Assert.Equal(new Lsn(3), replica.Core.Last);
        Assert.Equal(new Lsn(3), replica.Core.Flushed);
    }

    [Fact]
    [Trait("Guarantee", "G13")]
    public void An_ack_never_exceeds_what_is_flushed()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 5, (1, 1)), replica.Now));
        Assert.Equal(Lsn.None, replica.Last<Pull>().Durable);
        replica.Do(core => core.FlushedThrough(new Lsn(3), replica.Now));
        Assert.Equal(new Lsn(3), replica.Last<Ack>().Durable);
        Assert.Equal(new Term(1), replica.Last<Ack>().DurableTerm);
    }

    [Fact]
    public void A_replica_commits_no_further_than_its_own_log()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 5, (1, 1)) with { Commit = new Lsn(100) }, replica.Now));
        Assert.Equal(new Lsn(5), replica.Core.Commit);
    }

    [Fact]
    public void A_pull_waits_until_the_new_term_is_durable()
    {
        var replica = new TestReplica(Three, 1) { HoldSaves = true };
        replica.Do(core => core.Receive(Leader, new LeaderNotice { Term = new Term(3), SentAt = 1 }, replica.Now));
        Assert.Empty(replica.Sent<Pull>());
        replica.Release();
        Assert.Equal(new Term(3), replica.Last<Pull>().Term);
    }

    [Fact]
    [Trait("Guarantee", "G23")]
    public void Refused_records_are_pulled_again_later()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        replica.RefuseRecords = true;
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Records(pull, 5, (1, 1)), replica.Now));
        Assert.Equal(Lsn.None, replica.Core.Last);
        Assert.Empty(replica.Sent<Pull>());
        replica.TickAfter(TestReplica.ElectionTimeout / 8);
        Assert.Equal(Lsn.None, replica.Last<Pull>().After);
    }

    [Fact]
    public void A_large_record_is_pulled_in_parts_and_appended_once_whole()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 0, length: 40, total: 100), replica.Now));
        Assert.Single(replica.Of(EffectKind.StorePart));
        pull = replica.Last<Pull>();
        Assert.Equal(40, pull.PartOffset);
        // A part that does not fit is ignored, and the record restarts.
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 50, length: 50, total: 100), replica.Now));
        Assert.Empty(replica.Of(EffectKind.AppendRecords));
        replica.TickAfter(TestReplica.ElectionTimeout / 8);
        pull = replica.Last<Pull>();
        Assert.Equal(0, pull.PartOffset);
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 0, length: 60, total: 100), replica.Now));
        pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 60, length: 40, total: 100), replica.Now));
        Assert.Single(replica.Of(EffectKind.AppendRecords));
        Assert.Equal(new Lsn(1), replica.Core.Last);
        Assert.Equal(0, replica.Last<Pull>().PartOffset);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_the_last_part_of_a_large_record_is_pulled_again_after_the_log_was_full(bool kept)
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        replica.RefuseRecords = true;
        replica.KeepsParts = kept;
        Pull pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 0, length: 60, total: 100), replica.Now));
        pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(Leader, Part(pull, offset: 60, length: 40, total: 100), replica.Now));
        replica.RefuseRecords = false;
        replica.TickAfter(TestReplica.ElectionTimeout / 8);
        Pull again = replica.Last<Pull>();
        Assert.Equal(kept ? 60 : 0, again.PartOffset);
        if (!kept)
            return;
        replica.Do(core => core.Receive(Leader, Part(again, offset: 60, length: 40, total: 100), replica.Now));
        Assert.Equal(new Lsn(1), replica.Core.Last);
    }

    /// <summary>The pull's reply is queued behind a large record. Without an echo the leader would lose its majority.</summary>
    [Fact]
    public void A_replica_echoes_a_leader_notice_while_its_pull_is_outstanding()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Assert.Single(replica.Sent<Pull>());
        replica.Do(core => core.Receive(Leader, new LeaderNotice { Term = new Term(1), SentAt = 77 }, replica.Now));
        Assert.Empty(replica.Sent<Pull>());
        Assert.Equal(77, Assert.Single(replica.Sent<Ack>()).As<Ack>().Echo);
    }

    [Fact]
    public void A_restored_link_is_used_at_once()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull lost = replica.Last<Pull>();
        replica.Do(core => core.LinkRestored(TestReplica.Id(2), replica.Now));
        Assert.Empty(replica.Effects);
        replica.Do(core => core.LinkRestored(Leader, replica.Now));
        Assert.Equal(lost.Number + 1, replica.Last<Pull>().Number);
    }

    [Fact]
    [Trait("Guarantee", "G23")]
    public void A_released_position_requests_one_resync_per_leader()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        Pull pull = replica.Last<Pull>();
        var gone = new PullAnswer
        {
            Number = pull.Number, Term = pull.Term, Outcome = PullOutcome.PositionGone, Oldest = new Lsn(50), SentAt = 9,
        };
        replica.Do(core => core.Receive(Leader, gone, replica.Now));
        Assert.Equal(ResyncCause.PositionGone, replica.Last(EffectKind.NeedsResync).Cause);
        Assert.Equal(new Lsn(50), replica.Last(EffectKind.NeedsResync).Oldest);
        Assert.Empty(replica.Sent<Pull>());
    }

    [Fact]
    public void A_configuration_holds_from_its_append_and_is_undone_by_a_truncation()
    {
        TestReplica replica = Following(5, TestReplica.Timeline((1, 1), (2, 4)), new Lsn(6));
        Assert.Equal(ReplicaRole.Follower, replica.Core.Role);
        Pull pull = replica.Last<Pull>();
        var without = new Configuration(new Lsn(7), [new Member(Leader, 1)], [new Member(TestReplica.Id(1), 1)]);
        replica.Effects.Clear();
        replica.Core.Receive(Leader, Records(pull, 7, (5, 7)), replica.Now);
        while (replica.Core.TryTakeEffect(out Effect effect))
        {
            if (effect.Kind != EffectKind.AppendRecords)
                continue;
            replica.Core.ConfigurationAppended(without);
            replica.Core.RecordsAppended(new Lsn(7), replica.Now);
        }

        Assert.Equal(ReplicaRole.Learner, replica.Core.Role);
        // Another leader does not have that record.
        Guid other = TestReplica.Id(2);
        replica.Do(core => core.Receive(other, new LeaderNotice { Term = new Term(6), SentAt = 1 }, replica.Now));
        pull = replica.Last<Pull>();
        replica.Do(core => core.Receive(other, Diverged(pull, 8, (1, 1), (2, 4), (6, 7)), replica.Now));
        Assert.Equal(new Lsn(6), replica.Core.Last);
        Assert.Equal(ReplicaRole.Follower, replica.Core.Role);
    }

    [Fact]
    public void A_failed_disk_ends_all_participation()
    {
        TestReplica replica = Following(1, new TermTable(), Lsn.None);
        replica.Do(core => core.StorageFailed(replica.Now));
        replica.TickAfter(10 * TestReplica.ElectionTimeout);
        replica.Do(core => core.Receive(TestReplica.Id(2), new VoteRequest { Term = new Term(9), Incarnation = 1 }, replica.Now));
        Assert.Empty(replica.Effects);
    }

    private static TestReplica Following(long term, TermTable terms, Lsn last, Lsn commit = default, Lsn? flushed = null)
    {
        var replica = new TestReplica(Three, 1, terms, last, commit, flushed);
        return replica.Do(core => core.Receive(Leader, new LeaderNotice { Term = new Term(term), SentAt = 1 }, replica.Now));
    }

    private static PullAnswer Records(in Pull pull, long last, params (long Term, long First)[] starts) => new()
    {
        Number = pull.Number,
        Term = pull.Term,
        After = pull.After,
        Last = new Lsn(last),
        SentAt = 5,
        TermStarts = [.. starts.Select(s => new TermStart(new Term(s.Term), new Lsn(s.First)))],
    };

    private static PullAnswer Part(in Pull pull, int offset, int length, int total) =>
        Records(pull, offset + length == total ? pull.After.Value + 1 : pull.After.Value) with
        {
            PartOffset = offset,
            PartLength = length,
            PartTotal = total,
            PartTerm = pull.Term,
            TermStarts = offset + length == total ? [new TermStart(pull.Term, pull.After.Next)] : null,
        };

    private static PullAnswer Diverged(in Pull pull, long head, params (long Term, long First)[] timeline) => new()
    {
        Number = pull.Number,
        Term = pull.Term,
        Outcome = PullOutcome.Diverged,
        After = pull.After,
        Last = pull.After,
        Head = new Lsn(head),
        SentAt = 5,
        Timeline = [.. timeline.Select(s => new TermStart(new Term(s.Term), new Lsn(s.First)))],
    };
}
