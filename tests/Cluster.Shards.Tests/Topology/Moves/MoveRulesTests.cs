using Cluster.Shards.Resharding;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Slots;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Moves;

public sealed class MoveRulesTests
{
    private const long Time = 1000;

    private readonly HashSet<Guid> _away = [];
    private TopologyContent _content = ClusterOf(nodes: 3, shards: 3);

    [Fact]
    public void A_repeated_order_joins_its_move_and_never_begins_another()
    {
        Assert.Empty(Begin(1, new(MoveGoal.Split, 1)));
        var begun = _content;
        Assert.Empty(Begin(1, new(MoveGoal.Split, 1)));
        Assert.Same(begun, _content);
        Assert.Contains("under way", Begin(1, new(MoveGoal.Count, 4)));
        Assert.Contains("under way", Begin(2, new(MoveGoal.Split, 1)));
        Assert.Empty(Begin(1, new(MoveGoal.Current, IsForced: true, BytesPerSecond: 5)));
        Assert.Empty(Begin(1, new(MoveGoal.Split, 1)));
        Assert.Equal((true, 5L), (_content.Layout!.IsForced, _content.Layout.BytesPerSecond));

        Assert.Empty(Order(AdminOperation.MoveCancelled, 1, "a reason"));
        var cancelled = _content;
        Assert.Empty(Begin(1, new(MoveGoal.Split, 1)) + Order(AdminOperation.MoveCancelled, 1) + Order(AdminOperation.CancelMove, 1));
        Assert.Contains("ended otherwise", Order(AdminOperation.MoveFinished, 1));
        Assert.Same(cancelled, _content);
        Assert.Equal(("a reason", 0, 0), (_content.Layout!.Cancellation, _content.Placements[3].Length, _content.Placements[4].Length));

        Assert.Empty(Begin(2, new(MoveGoal.Split, 1)) + Order(AdminOperation.CancelMove, 1) + Order(AdminOperation.MoveCancelled, 1));
        Assert.Equal((true, false, ""), (_content.Map.IsMoving, _content.Layout!.IsForced, _content.Layout.Cancellation));
    }

    [Fact]
    public void A_cancellation_leaves_the_decision_to_the_driver()
    {
        Assert.Empty(Begin(1, new(MoveGoal.Count, 1)) + Order(AdminOperation.CancelMove, 1));
        Assert.Equal((true, MoveRules.ByOperator), (_content.Map.IsMoving, _content.Layout!.Cancellation));
        Assert.Empty(Order(AdminOperation.MoveFinished, 1));
        Assert.Equal((3, "", Time), (Assert.Single(_content.Map.Serving), _content.Layout!.Cancellation, _content.Layout.EndedAt));
    }

    [Fact]
    public void A_wish_that_is_met_keeps_the_old_format()
    {
        Assert.Empty(Begin(1, new(MoveGoal.Count, 3)));
        Assert.Equal(4, _content.Encode()[0]);
    }

    [Fact]
    public void A_move_is_refused_without_its_nodes_and_beyond_the_limits()
    {
        _away.Add(_content.Nodes[0].Id);
        Assert.StartsWith("TRYAGAIN", Begin(1, new(MoveGoal.Count, 4)));
        _away.Clear();
        Assert.Contains("1025 old and new shards", Begin(1, new(MoveGoal.Count, 1022)));
        for (int move = 1; move <= 4; move++)
            Assert.Empty(Begin(move, new(MoveGoal.Count, 1021)) + Order(AdminOperation.MoveCancelled, move));
        Assert.Contains("only 8 of", Begin(5, new(MoveGoal.Count, 9)));
        Assert.Empty(Begin(5, new(MoveGoal.Count, 8)));
    }

    [Theory]
    [InlineData(3, 1, 4)]
    [InlineData(5, 3, 5)]
    [InlineData(5, 4, 7)]
    [InlineData(5, 7, 2)]
    [InlineData(10, 3, 100)]
    public void The_children_are_born_balanced_so_the_planner_moves_nothing(int nodes, int from, int to)
    {
        _content = ClusterOf(nodes, from);
        Assert.Empty(Begin(1, new(MoveGoal.Count, to)));
        var born = _content.Map.Children.Select(_content.BirthOf).ToList();
        Assert.All(born, voters => Assert.Equal(3, voters.Distinct().Count()));
        Assert.Equal((to + nodes - 1) / nodes, born.CountBy(voters => voters[0]).Max(leads => leads.Value));
        Assert.Same(_content, Swept());
        Assert.Empty(Order(AdminOperation.MoveFinished, 1));
        Assert.Same(_content, Swept());
    }

    [Fact]
    public void Children_avoid_nodes_that_drain_or_are_away_and_span_the_regions()
    {
        _content = ClusterOf(nodes: 8, shards: 1);
        _content = _content with { Nodes = [.. _content.Nodes.Select((node, i) => node with { Region = $"r{i / 3}" })] };
        _content = _content.WithMark(new NodeMark(_content.Nodes[0].Id, NodeDuty.Draining, 0))!;
        _away.Add(_content.Nodes[3].Id);
        Assert.Empty(Begin(1, new(MoveGoal.Count, 6)));
        foreach (var voters in _content.Map.Children.Select(_content.PlacementOf))
            Assert.Equal(3, voters.Except([_content.Nodes[0].Id, .. _away]).DistinctBy(node => _content.Find(node)!.Region).Count());
    }

    [Fact]
    public void A_retired_shard_leaves_a_drained_node_and_a_dropped_one_does_not_hold_it()
    {
        _content = ClusterOf(nodes: 4, shards: 2);
        var node = _content.Nodes[2].Id;
        Assert.Empty(Begin(1, new(MoveGoal.Count, 1)) + Order(AdminOperation.DropShard, 0) + Order(AdminOperation.MoveFinished, 1));
        Assert.Empty(Order(AdminOperation.DropShard, 1) + Order(AdminOperation.DropShard, 1) + Order(AdminOperation.DropShard, 2));
        Assert.Equal<int>([0, 2], _content.Map.Running);
        _content = _content.WithMark(new NodeMark(node, NodeDuty.Draining, 0))!;
        _content = Swept();
        Assert.Equal((3, false), (_content.Placements[0].Length, _content.Placements[0].Contains(node)));
        Assert.Empty(AdminRules.Apply(_content, new(1, AdminOperation.Forget, node, 0), _ => true, Reports(0)).Error);
        Assert.Contains("is gone", AdminRules.Apply(_content, new(1, AdminOperation.AddVoter, node, 1), _ => true, Reports(0)).Error);
    }

    [Fact]
    public void A_report_on_a_child_counts_although_it_overtakes_the_topology()
    {
        Assert.Empty(Begin(1, new(MoveGoal.Count, 4)));
        Assert.Equal(_content.Placements[6][0], Reports(0)[6].Leader);
    }

    [Fact]
    public void A_retired_shard_is_unneeded_after_its_time_once_all_valid_slots_have_passed_the_seal()
    {
        Assert.Empty(Begin(1, new(MoveGoal.Split, 0)) + Order(AdminOperation.MoveFinished, 1));
        var (directory, retired) = (new ShardDirectory(3), new RetiredShards(TimeSpan.FromMicroseconds(100)));
        directory.Adopt(_content.Map);
        foreach (var cell in directory.Running) (cell.State, cell.SealedAt, cell.Slots) = (ShardState.Leading, 50, new(Leads: true, []));
        Assert.Empty(retired.Unneeded(_content.Layout!, directory, now: 0, Time + 99));
        Assert.Equal([0], retired.Unneeded(_content.Layout!, directory, now: 0, Time + 100));
        Assert.Equal([0], retired.Unneeded(_content.Layout!, directory, now: 100, time: 0));
        Assert.False(IsUnneeded(ReplicationSlotKind.Archiver, 50));
        Assert.True(IsUnneeded(ReplicationSlotKind.Archiver, 51));
        Assert.True(IsUnneeded(ReplicationSlotKind.Archiver, 50, SlotInvalidation.IdleTimeout));
        Assert.True(IsUnneeded(ReplicationSlotKind.Replica, 1));
        directory[0].SealedAt = 0;
        Assert.False(IsUnneeded(ReplicationSlotKind.Replica, 1));

        bool IsUnneeded(ReplicationSlotKind kind, long restart, SlotInvalidation lost = SlotInvalidation.None)
        {
            var slot = new ReplicationSlot
            {
                Name = "s", Kind = kind, Created = new Lsn(1), Restart = new Lsn(restart), Confirmed = default, LastSeen = 0,
                Invalidation = lost,
            };
            directory[0].Slots = new(Leads: true, [new SlotStatus(slot, SlotState.Reserved, 0, 0, 0, 0)]);
            return retired.Unneeded(_content.Layout!, directory, now: 200, Time).Count > 0;
        }
    }

    [Theory, InlineData(0, 69, false), InlineData(0, 70, true), InlineData(1, 70, false)]
    public void A_retired_shard_is_overdue_a_minute_after_its_time(int shard, long seconds, bool isOverdue)
    {
        Assert.Empty(Begin(1, new(MoveGoal.Split, 0)) + Order(AdminOperation.MoveFinished, 1));
        Assert.Equal(isOverdue, RetiredShards.IsOverdue(_content.Layout, shard, TimeSpan.FromSeconds(10), Time + (seconds * 1_000_000)));
    }

    [Theory]
    [InlineData(0, 600, 7, "")]
    [InlineData(0, 599, 7, "600 MiB of disk space")]
    [InlineData(0, 600, 6, "6400 KiB of memory for keys")]
    [InlineData(2, 600, 7, "1200 MiB of disk space")]
    public void A_move_fits_if_each_node_has_room_for_its_part(int databases, long diskMebibytes, long memoryMebibytes, string refusal)
    {
        _content = ClusterOf(nodes: 2, shards: 1) with { Replicas = 1 };
        Assert.Empty(Begin(1, new(MoveGoal.Count, 2)));
        var report = new MemoryReport(100_000, (memoryMebibytes << 20) + 10_000, 0, 0, DiskRoom: diskMebibytes << 20);
        var cost = new MoveCost(_content, _ => (new ShardSize(1200 << 20, 0, 0, 12 << 20), databases), _ => report);
        Assert.Equal(refusal.Length == 0, cost.Refusal.Length == 0);
        Assert.Contains(refusal, cost.Refusal);
        Assert.Contains("creates shard 2: slots 8192-16383 of database 0; up to 600 MiB on n1", cost.ToString());
    }

    [Fact]
    public void Each_node_with_a_part_of_database_0_needs_room_for_all_SQLite_databases_and_buckets()
    {
        _content = ClusterOf(nodes: 2, shards: 1) with { Replicas = 1 };
        Assert.Empty(Begin(1, new(MoveGoal.Count, 2)));
        var size = new ShardSize(200 << 20, 0, 0, 0, SystemBytes: 1000 << 20);
        var cost = new MoveCost(_content, _ => (size, 0), static _ => new MemoryReport(0, 1 << 30, 0, 0, DiskRoom: 1099 << 20));
        Assert.Contains("needs up to 1100 MiB of disk space", cost.Refusal);
        Assert.Contains("; 1200 MiB\r\n", cost.ToString());
    }

    [Theory, InlineData(200, true), InlineData(400, false)]
    public void Empty_shards_need_memory_too(int shards, bool fits)
    {
        _content = ClusterOf(nodes: 1, shards: 1) with { Replicas = 1 };
        Assert.Empty(Begin(1, new(MoveGoal.Count, shards)));
        var cost = new MoveCost(_content, static _ => default, static _ => new MemoryReport(72 << 20, 72 << 20, 0, 0));
        Assert.Equal(fits, cost.Refusal.Length == 0);
    }

    [Fact]
    public void The_reason_of_the_driver_survives_the_batch()
    {
        var batch = CommandBatch.Rent();
        MoveOrder.AddCancelled(batch, 3, "a reason");
        Assert.Equal(new AdminRequest(1, AdminOperation.MoveCancelled, Guid.Empty, 3, Reason: "a reason"), AdminRequest.Of(batch, 1));
        batch.Release();
    }

    [Fact]
    public void Moves_take_format_7_and_read_back()
    {
        _content = ClusterOf(nodes: 1, shards: 1) with { Replicas = 1 };
        Assert.Empty(Begin(1, new(MoveGoal.Count, 2)) + Order(AdminOperation.MoveFinished, 1));
        Assert.Empty(Begin(2, new(MoveGoal.Split, 2)) + Order(AdminOperation.MoveCancelled, 2));
        Assert.Empty(Begin(3, new(MoveGoal.Separate, 1, IsForced: true, 1 << 20)) + Order(AdminOperation.CancelMove, 3));
        byte[] golden = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "topology-v7.bin"));
        Assert.Equal(golden, _content.Encode());
        Assert.Equal(golden, TopologyContent.Decode(golden).Encode());
    }

    private static TopologyContent ClusterOf(int nodes, int shards) => TopologyContent.Initial(
        new Guid(9, 0, 0, new byte[8]), shards, 3,
        Enumerable.Range(0, nodes)
            .Select(i => new NodeEntry(new(i + 1, 0, 0, new byte[8]), $"n{i}", $"akka.tcp://c@h:{i + 1}", "", "", "")),
        level: 7);

    private string Begin(int move, MoveWish wish) => Apply(new(1, AdminOperation.BeginMove, Guid.Empty, move, Wish: wish));

    private string Order(AdminOperation verb, int argument, string reason = "") =>
        Apply(new(1, verb, Guid.Empty, argument, Reason: reason));

    private string Apply(AdminRequest order)
    {
        var (error, changed) = MoveRules.Apply(_content, order, node => !_away.Contains(node), Time);
        _content = changed ?? _content;
        return error;
    }

    /// <summary>Every shard is as it is placed.</summary>
    private ShardMembersMap Reports(long now)
    {
        var members = new ShardMembersMap();
        foreach (var node in _content.Nodes)
        {
            var led = _content.RunningShards.Where(shard => _content.PlacementOf(shard)[0] == node.Id)
                .Select(shard => new LedShard(shard, 1, true, _content.PlacementOf(shard), []));
            members.Take(new NodeReport(node.Id, 1, _content.Epoch, 0, 1, [.. led]), now, (_, _) => { });
        }

        return members;
    }

    private TopologyContent Swept()
    {
        const long Settled = 10_000_000;
        var sweep = new PlacementSweep(new MembershipSettings());
        sweep.Next(_content, Reports(0), 0, Time);
        return sweep.Next(_content, Reports(Settled), Settled, Time) ?? _content;
    }
}
