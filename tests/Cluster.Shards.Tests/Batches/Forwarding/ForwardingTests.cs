using Cluster.Shards.Batches.Sessions;
using Xunit;

namespace Cluster.Shards.Tests.Batches.Forwarding;

public sealed class ForwardingTests : ForwardStreamFixture
{
    [Fact]
    public void Batches_wait_for_a_leader_and_then_go_in_order()
    {
        Submit("a", "b", "c");
        Assert.Empty(Link.Sent);
        Leads(Leader, 1);
        DeliverAll();
        Assert.Equal(["a", "b", "c"], Applied);
        Assert.Equal(["a=OK", "b=OK", "c=OK"], Caller.Completed);
    }

    [Fact]
    public void A_lost_forward_does_not_let_later_ones_overtake_it()
    {
        Leads(Leader, 1);
        Submit("a", "b", "c", "d");
        Link.Sent.RemoveAt(1);
        DeliverAll();
        Assert.Equal(["a", "b", "c", "d"], Applied);
        Assert.Equal(4, Caller.Completed.Count);
        Assert.All(Caller.Completed, c => Assert.EndsWith("=OK", c));
    }

    [Fact]
    public void A_lost_last_forward_is_detected_and_sent_again()
    {
        Leads(Leader, 1);
        Submit("a", "b");
        Link.Sent.RemoveAt(1);
        DeliverAll();
        Sender.Tick(now: 50_000);
        Sender.Tick(now: 250_000);
        DeliverAll();
        Assert.Equal(["a", "b"], Applied);
        Assert.Equal(["a=OK", "b=OK"], Caller.Completed);
    }

    [Fact]
    public void A_slow_commit_is_not_taken_for_a_loss()
    {
        Leads(Leader, 1);
        Submit("a");
        var request = (ForwardRequest)Link.Sent[0].Message;
        long number = request.Number;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, request.Stream, request.Term, ref number));
        Link.Sent.Clear();
        Sender.Tick(now: 50_000);
        Sender.Tick(now: 250_000);
        Assert.Single(Link.Sent);
        DeliverAll();
        Assert.Empty(Applied);
        Assert.Empty(Caller.Completed);
        Submit("b");
        DeliverAll();
        Assert.Equal(["b"], Applied);
    }

    [Fact]
    public void A_repeated_forward_is_applied_once()
    {
        Leads(Leader, 1);
        Submit("a", "b");
        var copies = Link.Sent.Select(s => (s.To, Message: (IShardMessage)Copy(s.Message))).ToList();
        DeliverAll();
        Link.Sent.AddRange(copies);
        DeliverAll();
        Assert.Equal(["a", "b"], Applied);
    }

    [Fact]
    public void A_duplicate_from_a_finished_stream_is_ignored()
    {
        Leads(Leader, 1);
        Submit("a");
        var late = Copy(Link.Sent[0].Message);
        DeliverAll();
        Submit("b", "c");
        Link.Sent.RemoveAt(0); // "b" is lost, so that a new stream begins
        DeliverAll();
        Link.Sent.Add((Leader, late));
        DeliverAll();
        Assert.Equal(["a", "b", "c"], Applied);
        Assert.Equal(3, Caller.Completed.Count);
    }

    [Fact]
    public void A_former_leader_never_reports_an_accepted_forward_as_rejected()
    {
        Leads(Leader, 1);
        Submit("a");
        var copy = (ForwardRequest)Copy(Link.Sent[0].Message);
        long number = copy.Number;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, copy.Stream, copy.Term, ref number));
        Receiver.StopLeading();
        Assert.Equal(ForwardVerdict.Duplicate, Receiver.Judge(Client, copy.Stream, copy.Term, ref number));
        Receiver.BeginLeading(5);
        Assert.Equal(ForwardVerdict.Stale, Receiver.Judge(Client, copy.Stream, copy.Term, ref number));
    }

    [Fact]
    public void Batches_that_a_deposed_leader_rejects_go_to_the_next_leader_in_order()
    {
        Sender.LeaderIs(Leader, 1, now: 0);
        Submit("a", "b", "c");
        Known = (1, Guid.Empty);
        DeliverAll(); // refused: it does not lead
        Assert.Empty(Applied);
        Leads(Other, 2, 0);
        DeliverAll();
        Assert.Equal(["a", "b", "c"], Applied);
        Assert.Equal(["a=OK", "b=OK", "c=OK"], Caller.Completed);
    }

    [Fact]
    public void An_unanswered_write_of_a_dead_leader_is_unknown_and_never_sent_again()
    {
        Sender.LeaderIs(Leader, 1, now: 0);
        Submit("a");
        Link.Sent.Clear();
        Leads(Other, 2, 0);
        Submit("b");
        DeliverAll();
        Assert.Equal(["b"], Applied);
        Sender.Tick(now: 600_000);
        Assert.Equal("b=OK", Caller.Completed[0]);
        Assert.StartsWith("a=UNKNOWN outcome unknown, shard=3 term=1 lsn=?", Caller.Completed[1]);
    }

    [Fact]
    public void An_unanswered_read_of_a_dead_leader_is_repeated_unless_it_would_overtake()
    {
        Sender.LeaderIs(Leader, 1, now: 0);
        var connection = new Owner();
        SubmitRead("r1", Caller);
        SubmitRead("r2", connection);
        Submit("w"); // of Caller: r1 may not be repeated behind it
        Link.Sent.Clear();
        Leads(Other, 2, 0);
        DeliverAll();
        Assert.Equal(["r2=OK"], connection.Completed);
        Assert.Empty(Caller.Completed);
        Sender.Tick(now: 600_000);
        Assert.Contains(Caller.Completed, c => c.StartsWith("r1=TRYAGAIN"));
        Assert.Contains(Caller.Completed, c => c.StartsWith("w=UNKNOWN"));
    }

    [Fact]
    public void A_batch_that_was_answered_before_an_earlier_one_of_its_session_is_repeated_behind_it()
    {
        Leads(Leader, 1);
        var session = new ConnectionSession();
        Enqueue("r", CommandKind.Get, Caller, session);
        Enqueue("w", CommandKind.Set, Caller, session);
        // The read waits for the leader's disk.
        var read = (ForwardRequest)Link.Sent[0].Message;
        long number = read.Number;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, read.Stream, read.Term, ref number));
        Link.Sent.RemoveAt(0);
        DeliverAll();
        Assert.Empty(Caller.Completed);

        Leads(Other, 2, 0);

        var repeated = Link.Sent.Select(static sent => ((ForwardRequest)sent.Message).Batch);
        Assert.Equal([(false, false), (true, true)], repeated.Select(static batch => (batch.HasWrite, batch.Attempt.MayBeAppended)));
        DeliverAll();
        Assert.Equal(["r=OK", "w=OK"], Caller.Completed);
    }

    [Fact]
    [Trait("Guarantee", "G30")]
    public void A_session_write_whose_reply_was_lost_is_repeated_when_the_link_returns()
    {
        Leads(Leader, 1);
        Enqueue("w", CommandKind.Set, Caller, new ConnectionSession());
        var first = (ForwardRequest)Link.Sent[0].Message;
        long number = first.Number;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, first.Stream, first.Term, ref number));
        Link.Sent.Clear();

        Sender.LinkRestored(Leader);

        var again = (ForwardRequest)Assert.Single(Link.Sent).Message;
        Assert.Equal((1, true), (again.Batch.Count, again.Batch.Attempt.MayBeAppended));
        DeliverAll();
        Assert.Equal(["w=OK"], Caller.Completed);
    }

    [Fact]
    public void A_node_that_becomes_leader_itself_does_not_wait_for_the_dead_one()
    {
        Sender.LeaderIs(Leader, 1, now: 0);
        Submit("a");
        Sender.SelfLeads(2, now: 0);
        Sender.Tick(now: 600_000);
        Assert.StartsWith("a=UNKNOWN", Assert.Single(Caller.Completed));
    }

    [Fact]
    [Trait("Guarantee", "G4")]
    public void Without_a_leader_a_write_is_definitely_rejected_in_time()
    {
        Submit("a");
        Sender.Tick(now: 4_900_000);
        Assert.Empty(Caller.Completed);
        Sender.Tick(now: 5_000_000);
        Assert.StartsWith("a=CLUSTERDOWN", Assert.Single(Caller.Completed));
    }

    [Fact]
    [Trait("Guarantee", "G30")]
    public void A_write_to_an_unreachable_leader_times_out_as_unknown()
    {
        Sender.LeaderIs(Leader, 1, now: 0);
        Submit("a");
        Assert.Single(Link.Sent).Message.Release();
        Sender.Tick(now: 5_000_000);
        Assert.StartsWith("a=UNKNOWN", Assert.Single(Caller.Completed));
    }

    [Fact]
    public void A_node_that_has_sent_its_clients_away_does_not_send_their_writes_when_it_returns()
    {
        Submit("a");
        Sender.IsWithdrawn = () => true;
        Sender.Tick(now: 1_000_000);
        Sender.IsWithdrawn = () => false;
        Leads(Leader, 1);
        DeliverAll();
        Assert.Empty(Applied);
        Assert.StartsWith("a=CLUSTERDOWN", Assert.Single(Caller.Completed));
    }

    [Fact]
    public void An_unknown_leader_is_found_by_asking_replicas()
    {
        Submit("a");
        Receiver.BeginLeading(7);
        Known = (7, Leader);
        Sender.Tick(now: 100_000);
        var probe = Assert.Single(Link.Sent);
        Assert.Equal(Leader, probe.To);
        Assert.Equal(0, ((ForwardRequest)probe.Message).Term);
        DeliverAll();
        Assert.Equal(["a"], Applied);
    }

    [Fact]
    public void Forwarding_recovers_after_a_restart_with_an_earlier_clock()
    {
        Receiver.BeginLeading(1);
        long number = 1;
        Assert.Equal(ForwardVerdict.Accept, Receiver.Judge(Client, 5_000, 1, ref number)); // the life before
        Sender.LeaderIs(Leader, 1, now: 0);
        Submit("a");
        DeliverAll();
        Assert.Empty(Applied);
        Submit("b");
        DeliverAll();
        Assert.Equal(["b"], Applied);
    }

    [Fact]
    public void A_leader_forwards_nothing_before_it_has_stepped_down()
    {
        Sender.SelfLeads(1, now: 0);
        Submit("a");
        Sender.Receive(Other, new ForwardReply(0, 0, ForwardOutcome.Refused, 2, Other, null, default), now: 0);
        Assert.Empty(Link.Sent);
    }
}
