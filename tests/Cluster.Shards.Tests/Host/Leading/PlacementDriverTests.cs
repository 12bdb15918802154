using Cluster.Actors.Tests.Wire;
using Cluster.Shards.Replica;
using Cluster.Shards.Status;
using Cluster.Shards.Tests.Support;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Host.Leading;

public sealed class PlacementDriverTests : PartTestKit
{
    private Dictionary<Guid, int> _penalties = [];

    public PlacementDriverTests() => Lead();

    [Fact]
    public void An_elected_leader_waits_before_it_yields_to_the_preferred_one()
    {
        Place(Second, Self, Third);
        Assert.False(Core.IsTransferring);
        Assert.Equal(Now + 60_000_000, Parts.Placement.DueAt);
    }

    [Fact]
    public void A_new_preferred_leader_is_followed_at_once_and_a_failure_backs_off()
    {
        Place(Self, Second, Third);
        Place(Second, Self, Third);
        Assert.True(Core.IsTransferring);
        Parts.Placement.TransferFailed(Now);
        Assert.Equal(Now + 30_000_000, Parts.Placement.DueAt);
    }

    [Fact]
    public void A_voter_outside_the_placement_is_removed()
    {
        Place(Self, Second);
        Assert.False(Core.Configuration.IsVoter(Third));
    }

    /// <summary>In epoch 6 the fourth node was drained. A node that this leader has not heard in its term may know that.</summary>
    [Theory]
    [InlineData(5, true, true)]
    [InlineData(6, true, false)]
    [InlineData(5, false, false)]
    public void A_leader_adds_a_replica_only_if_a_majority_has_reported_no_newer_epoch_in_its_term(long epoch, bool isInTerm, bool adds)
    {
        var (drained, content) = (Guid.NewGuid(), TopologyContent.Initial(Guid.NewGuid(), 1, 1, [ControlSamples.Node]));
        Node.Reports = new ShardMembersMap();
        Parts.Placement.Changed(new ShardPlacement([Self, Second, drained], new Dictionary<Guid, int>()) { Epoch = 5 }, Now);
        Node.Reports.Admit(new NodeReport(Second, 1, epoch, After: 0, Version: 1, []), content, isInTerm ? Now : Now - 1);

        for (int step = 0; step < 5; step++) Step();

        Assert.Equal(adds, Core.Configuration.TryFind(drained, out _));
    }

    [Theory]
    [InlineData(ShardState.Replicating, true)]
    [InlineData(ShardState.Stopping, false)]
    internal void A_leader_outside_the_placement_transfers_only_to_a_node_that_stays(ShardState others, bool transfers)
    {
        foreach (var node in (Guid[])[Second, Third]) Parts.Registry.Receive(node, new ReplicaStatusMessage(others, 1, 1, 0, 0), Now);
        Place(Second, Third);
        Assert.Equal(transfers, Core.IsTransferring);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 0)]
    public void A_leader_outside_the_placement_keeps_a_shard_that_came_back_for_a_while_or_until_the_placement_changes(
        bool changes, int seconds)
    {
        Place(Second, Third);
        Follow(Second);
        Lead();
        Parts.Placement.Tick(Now);
        Assert.False(Core.IsTransferring);

        if (changes) Place(Third, Second);
        Assert.Equal(seconds, Core.IsTransferring ? 0 : SecondsUntilTransfer());
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void A_leader_with_a_penalty_transfers_only_to_a_voter_with_a_lower_one(int ofOthers, bool transfers)
    {
        _penalties = new() { [Self] = 1, [Second] = ofOthers, [Third] = ofOthers };
        Place(Self, Second, Third);
        Assert.Equal(transfers, Core.IsTransferring);
    }

    [Fact]
    public void A_preferred_leader_with_a_penalty_is_passed_over()
    {
        _penalties = new() { [Second] = 2 };
        Place(Self, Second, Third);
        Place(Second, Self, Third);
        Assert.False(Core.IsTransferring);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_without_a_better_voter_rests_until_the_penalties_change(bool isPreferred)
    {
        _penalties = new() { [Self] = 1, [Second] = 2, [Third] = 1 };
        Guid[] nodes = isPreferred ? [Self, Second, Third] : [Second, Self, Third];
        Place(Self, Second, Third);
        Place(nodes);
        Assert.Equal(long.MaxValue, Parts.Placement.DueAt);

        _penalties = new() { [Self] = 1 };
        Place(nodes);
        Assert.True(Core.IsTransferring);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(2, false)]
    public void An_offer_of_leadership_goes_only_to_a_node_whose_penalty_is_not_higher(int penalty, bool transfers)
    {
        _penalties = new() { [Second] = penalty };
        Place(Self, Second, Third);
        Parts.Placement.Offer([Second], Now);
        Assert.Equal(transfers, Core.IsTransferring);
    }

    [Fact]
    public void A_leader_whose_offer_is_not_taken_up_still_leads()
    {
        Place(Self, Second, Third);
        Parts.Placement.Offer([Guid.NewGuid(), Second], Now);
        AwaitFailedTransfer();
        Assert.True(Core.CanAppend);
    }

    [Theory]
    [InlineData(ShardId.Meta, NodeStatus.Joining, true)]
    [InlineData(ShardId.Meta, NodeStatus.Up, false)]
    [InlineData(0, NodeStatus.Joining, false)]
    internal void Only_the_meta_shard_skips_a_preferred_leader_outside_the_Akka_cluster(int shard, NodeStatus status, bool skips)
    {
        var content = TopologyContent.Initial(Guid.NewGuid(), 1, 1, [ControlSamples.Node]);
        Assert.Equal(skips, ShardPlacement.Of(shard, new TopologySnapshot(1, content, [status])).SkipsPreferred);
    }

    [Fact]
    public void A_skipped_preferred_leader_gets_the_shard_only_once_it_is_not_skipped()
    {
        Place(Self, Second, Third);
        Parts.Placement.Changed(new ShardPlacement([Second, Self, Third], new Dictionary<Guid, int>()) { SkipsPreferred = true }, Now);
        Parts.Placement.Tick(Now);
        Assert.False(Core.IsTransferring);

        Place(Second, Self, Third);
        Assert.True(Core.IsTransferring);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_with_a_penalty_doubles_its_pause_after_each_failed_transfer_until_the_penalties_change(bool isPreferred)
    {
        Guid[] nodes = isPreferred ? [Self, Second, Third] : [Second, Self, Third];
        Place(Self, Second, Third);
        _penalties = new() { [Self] = 1 };
        Place(nodes);
        SecondsUntilTransfer();
        foreach (int seconds in (int[])[4, 8, 16, 30, 30]) Assert.Equal(seconds, SecondsUntilTransfer());

        AwaitFailedTransfer();
        _penalties = new() { [Self] = 3 };
        Place(nodes);
        Assert.True(Core.IsTransferring);
    }

    [Fact]
    public void A_leader_with_a_penalty_pauses_before_it_transfers_a_shard_that_came_back()
    {
        _penalties = new() { [Self] = 1 };
        Place(Self, Second, Third);
        for (int attempt = 0; attempt < 3; attempt++) SecondsUntilTransfer();
        Follow(Second);
        Lead();
        Parts.Placement.Tick(Now);
        Assert.False(Core.IsTransferring);
    }

    [Fact]
    public void A_failed_balancing_between_equal_penalties_backs_off_as_without_any()
    {
        _penalties = new() { [Self] = 1, [Second] = 1, [Third] = 1 };
        Place(Self, Second, Third);
        Place(Second, Self, Third);
        Parts.Placement.TransferFailed(Now);
        Assert.Equal(Now + 30_000_000, Parts.Placement.DueAt);
    }

    /// <summary>Lets a transfer in progress fail first.</summary>
    private long SecondsUntilTransfer()
    {
        long start = Now;
        if (Core.IsTransferring) AwaitFailedTransfer();
        for (int step = 0; step < 400 && !Core.IsTransferring; step++) Step();
        return (Now - start) / 1_000_000;
    }

    /// <summary>The followers answer, but the target starts no election.</summary>
    private void AwaitFailedTransfer()
    {
        Assert.True(Core.IsTransferring);
        for (int step = 0; step < 50 && Core.IsTransferring; step++) Step();
        Assert.False(Core.IsTransferring);
    }

    private void Step()
    {
        Node.Advance(seconds: 0.1);
        Core.Tick(Now);
        Commit();
        Parts.Placement.Tick(Now);
    }

    private void Place(params Guid[] nodes)
    {
        Parts.Placement.Changed(new ShardPlacement([.. nodes], new Dictionary<Guid, int>()) { Penalties = _penalties }, Now);
        Parts.Placement.Tick(Now);
        Commit();
    }
}
