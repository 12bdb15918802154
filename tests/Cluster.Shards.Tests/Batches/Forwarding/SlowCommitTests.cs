using Cluster.Shards.Replica;
using Cluster.Shards.Tests.Support;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

/// <summary>A link is so slow that replies and commits take longer than their timeouts. The write timeout is 5 s.</summary>
public sealed class SlowCommitTests() : PartTestKit(new ShardSettings { CommitLagMax = TimeSpan.Zero })
{
    private long _pulls = 1_000;

    [Fact]
    public void A_write_outlasts_the_timeout_while_the_records_before_it_commit()
    {
        Lead();
        var first = Core.Last.Next;
        for (int i = 0; i < 4; i++) Write(bytes: 1);
        for (int i = 0; i < 4; i++) PullAfter(seconds: 4, first + i);
        Assert.Equal(["OK", "OK", "OK", "OK"], Replies);
    }

    [Fact]
    public void A_write_outlasts_the_timeout_while_a_voter_receives_its_parts()
    {
        Lead();
        var before = Core.Last;
        Write(bytes: 500_000);
        for (int i = 1; i <= 4; i++) PullAfter(seconds: 4, before, partOffset: i * 100_000);
        PullAfter(seconds: 4, Core.Last);
        Assert.Equal(["OK"], Replies);
    }

    [Fact]
    public void A_write_times_out_when_its_parts_only_start_over()
    {
        Lead();
        var before = Core.Last;
        Write(bytes: 500_000);
        foreach (int offset in (int[])[200_000, 100_000, 200_000]) PullAfter(seconds: 3, before, offset);
        Assert.StartsWith("UNKNOWN", Assert.Single(Replies), StringComparison.Ordinal);
    }

    [Fact]
    public void A_write_that_waits_for_its_policy_gains_no_time_from_later_commits()
    {
        Lead();
        Write(bytes: 1, WritePolicy.All);
        for (int i = 0; i < 3; i++)
        {
            Write(bytes: 1);
            PullAfter(seconds: 3, Core.Last);
        }

        Assert.Single(Replies, reply => reply.StartsWith("UNKNOWN", StringComparison.Ordinal));
    }

    [Fact]
    public void A_forwarding_node_hears_of_its_oldest_batch_only_after_progress()
    {
        Lead();
        var (first, origin) = (Core.Last.Next, new ForwardOrigin(Third, shard: 0, stream: 9, Core.Term.Value, Self, Node));
        for (int number = 1; number <= 3; number++)
        {
            var batch = Batch(CommandKind.Set, "key"u8, "value"u8);
            (batch.Owner, batch.OwnerTag) = (origin, number);
            Scheduler.Execute(batch);
            EndTurn();
        }

        PullAfter(seconds: 2, first);
        Assert.Empty(Reported());
        PullAfter(seconds: 1, first);
        PullAfter(seconds: 2, first);
        Assert.Equal([(Third, 9L, 2L)], Reported());

        IEnumerable<(Guid, long, long)> Reported() =>
            from sent in Node.Sent
            let reply = sent.Message as ForwardReply
            where reply?.Outcome == ForwardOutcome.Pending
            select (sent.To, reply.Stream, reply.Number);
    }

    [Fact]
    public void A_report_of_progress_keeps_later_forwards_waiting_but_none_whose_reply_is_lost()
    {
        var sender = Forward(batches: 3);
        Node.Sent.ForEach(sent => sent.Message.Release());
        sender.Receive(Second, new ForwardReply(1, number: 2, ForwardOutcome.Pending, 1, Second, batch: null, default), Now + 4_000_000);
        sender.Tick(Now + 8_000_000);
        Assert.Equal((1, 2), (Replies.Count, sender.UnansweredCount));
        sender.Tick(Now + 9_000_000);
        Assert.Equal(0, sender.UnansweredCount);
    }

    [Fact]
    public void A_forward_does_not_time_out_in_the_queue_of_a_working_link()
    {
        var sender = Forward(batches: 2);
        Node.Sent[0].Message.Release();
        sender.Tick(Now + 20_000_000);
        Assert.Equal(1, sender.UnansweredCount);
        sender.LinkBroken(Second);
        sender.Tick(Now + 25_000_000);
        Assert.Equal(0, sender.UnansweredCount);
    }

    [Fact]
    public void A_forward_times_out_in_the_queue_of_a_link_that_keeps_breaking()
    {
        var sender = Forward(batches: 0);
        var batch = Batch(CommandKind.Set, "key"u8, "value"u8);
        batch.Stamp = new SessionStamp(Self, 1);
        sender.Enqueue(batch);
        for (int second = 1; second <= 5; second++)
        {
            Assert.Empty(Replies);
            sender.LinkBroken(Second);
            sender.LinkRestored(Second);
            sender.Tick(Now + second * 1_000_000);
        }

        Assert.StartsWith("UNKNOWN", Assert.Single(Replies));
    }

    [Fact]
    public void A_repeated_pull_gets_no_second_copy_of_records_that_wait_in_the_link()
    {
        Lead();
        var before = Core.Last;
        Write(bytes: 1);
        PullAfter(seconds: 1, before);
        Assert.Single(Records()).Release();
        PullAfter(seconds: 1, before);
        Assert.Equal(2, Records().Count());

        IEnumerable<IShardMessage> Records() =>
            from sent in Node.Sent where sent.To == Second && sent.Message is PullAnswerMessage { Bytes: not null } select sent.Message;
    }

    private void Write(int bytes, WritePolicy policy = default)
    {
        var batch = Batch(CommandKind.Set, "key"u8, new byte[bytes]);
        batch.Policy = policy;
        Scheduler.Execute(batch);
        EndTurn();
    }

    private ForwardSender Forward(int batches)
    {
        var sender = new ForwardSender(0, Self, Node, Node.Services.Settings, firstStream: 0, Node.Services.Time);
        sender.LeaderIs(Second, term: 1, Now);
        for (int i = 0; i < batches; i++) sender.Enqueue(Batch(CommandKind.Set, "key"u8, "value"u8));
        return sender;
    }

    /// <summary>The leader checks its timeouts, and then hears how far one follower has come.</summary>
    private void PullAfter(double seconds, Lsn durable, int partOffset = 0)
    {
        Node.Advance(seconds);
        Scheduler.Advance(Now);
        var pull = new Pull
        {
            Number = ++_pulls, Term = Core.Term, Incarnation = 1, After = durable, AfterTerm = Core.Term, Durable = durable,
            DurableTerm = Core.Term, MaxBytes = 1 << 16, PartOffset = partOffset, PartTerm = Core.Term,
        };
        Core.Receive(Second, pull, Now);
        EndTurn();
    }
}
