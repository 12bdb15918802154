using Cluster.Commands.Placement;
using Cluster.Shards.UnsafeRecovery;
using Cluster.Storage.Keys;
using Xunit;
using static Cluster.Storage.Keys.MovePhase;

namespace Cluster.Shards.Tests.UnsafeRecovery;

/// <summary>Shard 0 is split into shards 1 and 2, all on the first three of five nodes.</summary>
public sealed class MoveRecoveryTests
{
    private static readonly ShardMap Split = ShardMap.Initial(1).WithMoveTo([KeyRange.Initial(0, 2), KeyRange.Initial(1, 2)]);

    private static readonly TopologyContent First = TopologyContent.Initial(Guid.NewGuid(), 1, 3, Enumerable.Range(1, 5).Select(
        static number => new NodeEntry(new Guid(number, 0, 0, new byte[8]), $"node-{number}", NodeEntry.NoAddress, "", "", "")));

    [Fact]
    public void Whatever_marks_survive_either_the_parent_or_both_children_are_left_to_serve_and_no_partial_copy_does()
    {
        MovePhase[] ofChild = [None, Filling, Ready, Open];
        foreach (var map in (ShardMap[])[Split, Split.Finished])
        {
            foreach (var phases in from parent in (MovePhase[])[None, Moving, Paused, Sealed]
                from one in ofChild from other in ofChild select new[] { parent, one, other })
            {
                var plan = Plan(map, survivors: 1, phases);
                var content = TopologyContent.Decode(plan.Content.Encode());
                var marks = phases.Select((phase, shard) =>
                    MoveRecovery.MarkFor(content, shard, new(phase, phase == None ? 0 : 1), 9) ?? new(phase, 1)).ToList();
                bool goesForward = phases.Skip(1).Contains(Open) || phases is [_, Ready, Ready];
                Assert.Equal(goesForward ? Sealed : Open, marks[0].Phase);
                Assert.Equal(goesForward, content.Layout!.Cancellation.Length == 0);
                Assert.True(goesForward || content.Map.IsMoving);
                for (int child = 1; child <= 2 && goesForward; child++)
                {
                    Assert.True(marks[child].Phase == Open || (marks[child].Phase == Ready && content.Map.IsMoving));
                    Assert.Equal(phases[child] is None or Filling, MoveRecovery.IsEmptied(content, child, phases[child]));
                    Assert.Equal(phases[child] is None or Filling, plan.Shards[child + 1].FilledFrom is [0]);
                }

                Assert.All(marks.Index(), mark => Assert.Null(MoveRecovery.MarkFor(content, mark.Index, mark.Item, 10)));
            }
        }
    }

    [Fact]
    public void A_shard_that_is_gone_gets_no_replica() => Assert.Equal(
        [0, 1, 1], Plan(Split.Finished.Without(0), survivors: 1, None, Open, Open).Content.Placements.Select(one => one.Length));

    [Fact]
    public void A_sealed_parent_with_a_majority_goes_on_alone_to_take_its_seal_back()
    {
        Assert.Single(Plan(Split, survivors: 2, Sealed, Filling, Ready).Content.Placements[0]);
        Assert.Equal(2, Plan(Split, survivors: 2, Paused, Filling, Filling).Content.Placements[0].Length);
        var refused = Assert.Throws<RecoveryRefusedException>(() => Plan(Split, survivors: 3, Sealed, Filling, Ready));
        Assert.Contains("also give up one of node-2, node-3", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_partial_child_goes_on_where_its_parent_is_and_is_lost_without_one()
    {
        var voters = First.Placements[0];
        var topology = First with { Layout = new ShardLayout(Split.Finished), Placements = [voters, voters, voters] };
        SurvivorReport[] reports =
            [new(voters[0], topology, [Held(1, Open), Held(2, Filling)]), new(voters[1], topology, [Held(0, Sealed)])];
        var plan = RecoveryPlan.Make(reports, [.. First.Nodes.Skip(2).Select(node => node.Name)]);
        Assert.Equal([voters[1], voters[0], voters[1]], plan.Content.Placements.Select(one => one.Single()));
        Assert.NotEqual(SurvivorReport.RecoveryOf(reports), plan.Content.Recovery);
        Assert.StartsWith("is filled again", MoveRecovery.TextOf(plan.Content, plan.Shards[3]), StringComparison.Ordinal);

        plan = RecoveryPlan.Make(reports[..1], [.. First.Nodes.Skip(1).Select(node => node.Name)]);
        Assert.StartsWith("LOST", MoveRecovery.TextOf(plan.Content, plan.Shards[3]), StringComparison.Ordinal);

        HeldShard Held(int shard, MovePhase phase) => new(shard, 1, 5, 5, 1, true, voters) { Phase = phase };
    }

    /// <summary>Shard 3 has joined shards 1 and 2 again, and only it runs.</summary>
    [Theory, InlineData(0, false, true), InlineData(1, false, false), InlineData(1, true, false)]
    public void A_shard_is_filled_where_the_shards_before_it_are_also_if_they_are_gone(int held, bool isPartial, bool isWhole)
    {
        var phase = isPartial ? Filling : held == 0 ? None : Open;
        var (voters, map) = (First.Placements[0], Split.Finished.Without(0).WithMoveTo([KeyRange.All]).Finished.Without(1).Without(2));
        var topology = First with { Layout = new ShardLayout(map), Placements = [[], [], [], voters] };
        SurvivorReport[] reports = [new(voters[0], topology, [Held(3, Filling)]), new(voters[1], topology, [Held(held, phase)])];

        var plan = RecoveryPlan.Make(reports, [.. First.Nodes.Skip(2).Select(node => node.Name)]);

        Assert.Equal(voters[isPartial ? 0 : 1], Assert.Single(plan.Content.Placements.SelectMany(nodes => nodes)));
        Assert.StartsWith(isWhole ? "is filled" : "LOST", MoveRecovery.TextOf(plan.Content, plan.Shards[^1]), StringComparison.Ordinal);

        HeldShard Held(int shard, MovePhase last) => new(shard, 1, 5, 5, 1, true, voters) { Phase = last };
    }

    /// <summary>Shard 1 is gone, so the join cannot be undone.</summary>
    [Fact]
    public void The_plan_names_the_lost_parent_of_a_join_whose_parents_are_on_different_survivors()
    {
        var (voters, map) = (First.Placements[0], Split.Finished.Without(0).WithMoveTo([KeyRange.All]).Finished.Without(1));
        var topology = First with { Layout = new ShardLayout(map), Placements = [[], [], voters, voters] };
        SurvivorReport[] reports =
            [new(voters[0], topology, [Held(1, Sealed), Held(3, Filling)]), new(voters[1], topology, [Held(2, Sealed)])];

        var plan = RecoveryPlan.Make(reports, [.. First.Nodes.Skip(2).Select(node => node.Name)]);

        Assert.Matches("^LOST or outdated: its keys from old shard [12]\\.", MoveRecovery.TextOf(plan.Content, plan.Shards[^1]));

        HeldShard Held(int shard, MovePhase phase) => new(shard, 1, 5, 5, 1, true, voters) { Phase = phase };
    }

    /// <summary>No survivor has the meta shard.</summary>
    private static RecoveryPlan Plan(ShardMap map, int survivors, params MovePhase[] phases)
    {
        var voters = First.Placements[0];
        var topology = First with { Layout = new ShardLayout(map), Placements = [voters, voters, voters] };
        var reports = First.Nodes.Take(survivors).Select(node => new SurvivorReport(
            node.Id, topology, [.. phases.Select((phase, shard) => new HeldShard(shard, 1, 5, 5, 1, true, voters) { Phase = phase })]));
        return RecoveryPlan.Make(
            [.. reports.Select(report => SurvivorReport.Decode(report.Encode()))],
            [.. First.Nodes.Skip(survivors).Select(node => node.Name)]);
    }
}
