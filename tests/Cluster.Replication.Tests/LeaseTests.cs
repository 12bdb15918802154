using Xunit;

namespace Cluster.Replication.Tests;

public sealed class LeaseTests
{
    private static readonly Guid Leader = TestReplica.Id(0);
    private static readonly Guid One = TestReplica.Id(1);
    private static readonly Guid Two = TestReplica.Id(2);
    private static readonly ReplicaSettings Lease = new() { Reads = ReadMode.Lease };

    [Fact]
    public void A_read_under_the_lease_sends_nothing_until_half_time_and_then_renews_it_once()
    {
        TestReplica leader = Leased();
        leader.Do(core => core.Receive(One, leader.Pull(1, 1) with { Applied = core.Commit }, leader.Now));
        leader.Now += Lease.RenewalMicros - 100;
        Assert.True(leader.ReadsByLease());
        Assert.Empty(leader.Effects);

        leader.Now += 200;
        Assert.True(leader.ReadsByLease());
        long renewal = Assert.Single(leader.Of(EffectKind.SendPullAnswer)).PullAnswer.SentAt;
        Assert.True(leader.ReadsByLease());
        Assert.Empty(leader.Effects);

        leader.Do(core => core.Receive(One, leader.Ack(1, renewal), leader.Now));
        leader.Now += Lease.LeaseMicros - 100;
        Assert.True(leader.ReadsByLease());
    }

    [Fact]
    [Trait("Guarantee", "G16")]
    public void The_lease_counts_from_the_sending_of_what_was_echoed_not_from_its_return()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(3), 0, settings: Lease).Lead();
        long stamp = leader.StampTo(One);
        leader.Now += Lease.LeaseMicros - 1;
        Assert.True(leader.AckAll(stamp).ReadsByLease());
        leader.Now += 1;
        Assert.False(leader.ReadsByLease());
    }

    [Theory, InlineData(100_000), InlineData(3_000_000)]
    [Trait("Guarantee", "G16")]
    public void The_lease_ends_before_a_voter_with_the_shortest_timeout_and_a_faster_clock_may_vote_again(long ownTimeout) =>
        Assert.Equal(90_000, (Lease with { ElectionTimeoutMicros = ownTimeout }).LeaseMicros);

    [Theory, InlineData(false), InlineData(true)]
    public void A_voter_keeps_its_promise_after_a_start_or_a_contact_however_short_its_own_timeout_is(bool hearsLeader)
    {
        var voter = new TestReplica(TestReplica.Voters(3), 1, settings: new ReplicaSettings { ElectionTimeoutMicros = 10_000 });
        if (hearsLeader)
        {
            voter.Now += TestReplica.ElectionTimeout;
            voter.Do(core => core.Receive(TestReplica.Id(0), TestMessages.Notice(3), voter.Now));
        }

        Assert.Empty(voter.TickAfter(ReplicaSettings.PromiseMicros - 1).Sent<VoteRequest>());
        Assert.Empty(voter.Do(core => core.Receive(Two, TestMessages.VoteRequest(4), voter.Now)).Sent<VoteReply>());
        voter.Now += 1;
        Assert.True(voter.Do(core => core.Receive(Two, TestMessages.VoteRequest(4), voter.Now)).Last<VoteReply>().Granted);
    }

    [Fact]
    public void Stamps_that_ran_ahead_of_the_clock_do_not_lengthen_the_lease()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(3), 0, settings: Lease).Lead();
        long stamp = 0;
        for (int i = 0; i < 500; i++)
            stamp = leader.StampTo(One);
        Assert.True(stamp >= leader.Now + 400);
        leader.AckAll(stamp);
        leader.Now += Lease.LeaseMicros;
        Assert.False(leader.ReadsByLease());
    }

    [Fact]
    [Trait("Guarantee", "G16")]
    public void An_echo_of_a_minority_is_no_lease()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(5), 0, settings: Lease).Lead();
        long stamp = leader.StampTo(One);
        Assert.False(leader.Do(core => core.Receive(One, leader.Ack(1, stamp), leader.Now)).ReadsByLease());
        Assert.True(leader.Do(core => core.Receive(Two, leader.Ack(1, stamp), leader.Now)).ReadsByLease());
    }

    [Fact]
    public void A_lease_serves_nothing_before_the_no_op_is_committed()
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(3), 0, settings: Lease).Elect();
        long stamp = leader.StampTo(One);
        Assert.False(leader.Do(core => core.Receive(One, leader.Ack(0, stamp), leader.Now)).ReadsByLease());
        leader.Do(core => core.FlushedThrough(core.Last, leader.Now));
        Assert.True(leader.Do(core => core.Receive(One, leader.Ack(1, stamp), leader.Now)).ReadsByLease());
    }

    [Fact]
    [Trait("Guarantee", "G16")]
    public void TimeoutNow_ends_the_lease_and_it_returns_once_a_majority_knows_that_the_order_is_void()
    {
        TestReplica leader = Leased();
        leader.Do(core => core.TransferLeadership(One, TransferReason.Requested, leader.Now));
        Assert.Equal(leader.Now + Lease.TransferMicros, leader.Last<TimeoutNow>().VoidFrom);
        for (int i = 0; i < 20 && leader.Of(EffectKind.TransferFailed).Count == 0; i++)
        {
            Assert.False(leader.AckAll(leader.StampTo(One)).ReadsByLease());
            leader.TickAfter(60_000);
        }

        Assert.True(leader.Core.CanAppend);
        Assert.False(leader.ReadsByLease());
        Assert.True(leader.AckAll(leader.StampTo(One)).ReadsByLease());
    }

    [Fact]
    public void After_a_transfer_an_echo_of_the_node_heartbeat_gives_no_lease()
    {
        TestReplica leader = Leased();
        leader.Do(core => core.TransferLeadership(One, TransferReason.Requested, leader.Now));
        leader.Now += Lease.TransferMicros + 1;
        Assert.False(leader.Do(core => core.NodeEcho(Two, core.Term, leader.Now, leader.Now)).ReadsByLease());
    }

    [Theory]
    [InlineData(499, ReplicaSettings.PromiseMicros, true)]
    [InlineData(500, ReplicaSettings.PromiseMicros, false)]
    [InlineData(499, ReplicaSettings.PromiseMicros - 1, false)]
    public void A_transfer_is_obeyed_unless_the_voter_has_heard_its_end_or_may_have_forgotten_that(long heard, long age, bool isObeyed)
    {
        TestReplica target = Following(), voter = Following();
        target.Do(core => core.Receive(Leader, new TimeoutNow { Term = new Term(3), VoidFrom = 500 }, target.Now));
        voter.Do(core => core.Receive(Two, TestMessages.VoteRequest(4, transferFrom: 3) with { TransferVoidFrom = 500 }, voter.Now));

        Assert.Equal(isObeyed, target.Sent<VoteRequest>().Exists(static sent => sent.As<VoteRequest>().TransferVoidFrom == 500));
        Assert.Equal(isObeyed, voter.Sent<VoteReply>().Exists(static sent => sent.As<VoteReply>().Granted));

        TestReplica Following()
        {
            var replica = new TestReplica(TestReplica.Voters(3), 1);
            replica.Now += age;
            return replica.Do(core => core.Receive(Leader, TestMessages.Notice(3, heard), replica.Now));
        }
    }

    [Fact]
    [Trait("Guarantee", "G16")]
    public void A_lease_confirms_no_ticket_so_a_write_that_changed_nothing_asks_a_majority()
    {
        TestReplica leader = Leased();
        Assert.Empty(leader.Do(core => core.RequestRead(leader.Now)).Of(EffectKind.ReadsConfirmed));
        Assert.Single(leader.AckAll(leader.StampTo(One)).Of(EffectKind.ReadsConfirmed));
    }

    [Theory]
    [InlineData(ReadMode.Quorum, true, false)]
    [InlineData(ReadMode.Lease, false, true)]
    internal void A_leader_announces_which_lease_it_uses(ReadMode reads, bool none, bool isShort)
    {
        TestReplica leader = Leased(new ReplicaSettings { Reads = reads });
        PullAnswer answer = leader.Do(core => core.Receive(One, leader.Pull(1, 0), leader.Now)).CompleteLastAnswer(leader.Core.Last);
        Assert.Equal((none, isShort), (answer.HasNoLease, answer.HasShortLease));
    }

    [Fact]
    [Trait("Guarantee", "G16")]
    public void Without_the_setting_there_is_no_lease() => Assert.False(Leased(new ReplicaSettings()).ReadsByLease());

    private static TestReplica Leased(ReplicaSettings? settings = null)
    {
        TestReplica leader = new TestReplica(TestReplica.Voters(3), 0, settings: settings ?? Lease).Lead();
        return leader.AckAll(leader.StampTo(One));
    }
}
