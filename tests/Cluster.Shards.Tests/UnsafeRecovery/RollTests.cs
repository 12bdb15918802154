using Cluster.Shards.Tests.Support;
using Cluster.Shards.UnsafeRecovery;
using Xunit;

namespace Cluster.Shards.Tests.UnsafeRecovery;

public sealed class RollTests
{
    private static readonly Guid[] Nodes = [ManualNode.Self, ManualNode.Second, ManualNode.Third];
    private static readonly (Standing, int) Lost = (new Standing(Holding.LostFolder, Incarnation: 1), 0), Vacant = default;

    [Fact]
    public void A_folder_lost_during_a_removal_is_made_up_for_once_every_node_has_answered()
    {
        Assert.Equal(RollVerdict.Incomplete, Judge(Intact(9, voters: 2), Lost));
        Assert.Equal(RollVerdict.Continue, Judge(Intact(9, voters: 2), Lost, Intact(8, voters: 3)));
        Assert.Equal(RollVerdict.Wait, Judge(Intact(9, voters: 2), Lost, Intact(10, voters: 2)));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(20, 3)]
    public void An_accepted_loss_does_not_overrule_an_intact_majority(long last, int voters) =>
        Assert.Equal(RollVerdict.Wait, Judge(InDoubt(last, voters, accepts: true), Intact(9, 3), Intact(9, 3)));

    [Fact]
    public void A_majority_in_doubt_needs_the_consent_of_an_operator_on_any_node()
    {
        Assert.Equal(RollVerdict.NeedsOperator, Judge(Intact(9, 3), InDoubt(8, 3), Lost));
        Assert.Equal(RollVerdict.Continue, Judge(Intact(9, 3), InDoubt(8, 3, accepts: true), Lost));
    }

    [Fact]
    public void A_lost_replica_that_may_have_become_the_only_voter_needs_an_operator() =>
        Assert.Equal(RollVerdict.NeedsOperator, Judge(Intact(9, 2), (new Standing(Holding.LostOnlyFolder, Incarnation: 1), 0), Vacant));

    [Fact]
    public void An_only_voter_in_doubt_continues_unless_another_node_may_have_more()
    {
        Assert.Equal(RollVerdict.Continue, Judge(InDoubt(2, 1), Vacant, Vacant));
        Assert.Equal(RollVerdict.NeedsOperator, Judge(InDoubt(2, 1), Lost, Vacant));
        Assert.Equal(RollVerdict.Wait, Judge(InDoubt(2, 1), Intact(9, 2), Vacant));
    }

    [Fact]
    public void A_reader_with_more_than_the_only_voter_continues_unless_that_has_lost_its_folder()
    {
        Assert.Equal(RollVerdict.Continue, JudgeAsReader(InDoubt(2, 1).Item1));
        Assert.Equal(RollVerdict.NeedsOperator, JudgeAsReader(Lost.Item1));
        Assert.Equal(RollVerdict.Wait, JudgeAsReader(InDoubt(9, 1).Item1));

        static RollVerdict JudgeAsReader(Standing voter)
        {
            var configuration = new Configuration(Lsn.None, [new Member(Nodes[1], 1)], [new Member(Nodes[0], 1)]);
            var call = new RollCallMessage(RollCallKind.Answer, 1, Intact(9, 1).Item1, [], [.. Nodes[..2]]);
            var roll = new Roll(Nodes[0], configuration, call);
            roll.Add(Nodes[1], call with { Standing = voter });
            return roll.Judge();
        }
    }

    private static (Standing, int) Intact(long last, int voters) => (new(Holding.Log, new(1), 1, new(1), new(last)), voters);

    private static (Standing, int) InDoubt(long last, int voters, bool accepts = false) =>
        (new(Holding.Log, new(1), -1, new(1), new(last), accepts), voters);

    /// <summary>The first node calls. A log's voters are the first so many nodes.</summary>
    private static RollVerdict Judge(params (Standing Standing, int Voters)[] nodes)
    {
        var members = Array.ConvertAll(Nodes, node => new Member(node, 1));
        var answers = Array.ConvertAll(nodes, node => new RollCallMessage(
            RollCallKind.Answer, 1, node.Standing, node.Standing.IsInDoubt ? [] : [.. members[..node.Voters]], [.. Nodes]));
        var roll = new Roll(Nodes[0], new Configuration(Lsn.None, [.. members[..nodes[0].Voters]], []), answers[0]);
        for (int i = 1; i < answers.Length; i++) roll.Add(Nodes[i], answers[i]);
        return roll.Judge();
    }
}
