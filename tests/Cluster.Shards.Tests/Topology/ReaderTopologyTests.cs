using Cluster.Actors.Wire;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Xunit;

namespace Cluster.Shards.Tests.Topology;

public sealed class ReaderTopologyTests
{
    private static readonly Guid Far = IdOf(4);

    [Fact]
    public void Format_9_is_stored_and_sent_whole()
    {
        var content = WithReader(voters: 1, databases: 0b1001);
        Assert.Equal(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "topology-v9.bin")), content.Encode());
        var field = FieldValue.Of(typeof(TopologyContent));
        foreach (var sent in new[] { content, Moving(content), content.WithoutNode(IdOf(2))! })
        {
            Assert.Equal(sent.Encode(), TopologyContent.Decode(sent.Encode()).Encode());
            Assert.Equal(sent.Encode(), ((TopologyContent)field.Read(field.Write(sent))).Encode());
        }
    }

    [Fact]
    public void The_removal_of_a_reader_is_no_loss_of_a_voter()
    {
        var content = TopologyContent.Decode(WithReader(voters: 3, Reader.AllDatabases).WithoutNode(Far)!.Encode());

        Assert.False(content.HasLostVoter);
        Assert.True(content.WithoutNode(IdOf(3))!.HasLostVoter);
    }

    [Fact]
    public void A_reader_follows_the_meta_shard_and_the_children_with_its_databases_but_gets_no_vote_there()
    {
        var content = Moving(WithReader(voters: 3, databases: 1 << 5));

        Assert.Equal([ShardId.Meta, 0, 1], content.RunningShards.Where(shard => content.ReadersOf(shard).Contains(Far)));
        Assert.All(content.Map.Children, child => Assert.DoesNotContain(Far, content.PlacementOf(child)));
    }

    [Theory]
    [InlineData(AdminOperation.Role, 1, Reader.AllDatabases, "would lose a copy")]
    [InlineData(AdminOperation.AddVoter, 4, 0, "is a reader")]
    [InlineData(AdminOperation.Forget, 4, 0, "CLUSTER DRAIN n3 first")]
    internal void An_order_that_takes_a_reader_for_a_voter_is_refused(AdminOperation verb, int node, int argument, string error) =>
        Assert.Contains(error, Apply(WithReader(voters: 3), verb, node, argument).Error);

    [Fact]
    public void The_only_voter_is_not_drained_although_a_reader_runs() =>
        Assert.Contains("the only node that serves", Apply(WithReader(voters: 1), AdminOperation.Drain, 1, 0).Error);

    [Fact]
    public void A_promoted_reader_takes_voters_and_keeps_its_copies_until_the_plan_is_at_rest()
    {
        var promoted = Apply(WithReader(voters: 3), AdminOperation.Role, 4, 0).Changed!;

        Assert.True(promoted.TakesVoters(Far));
        Assert.Equal(Far, Assert.Single(promoted.ReadersOf(0)));
        Assert.Empty(promoted.WithoutPromoted()!.ReadersOf(0));
    }

    [Fact]
    public void A_shard_adds_keeps_promotes_and_demotes_a_reader_without_removing_its_replica()
    {
        Guid[] voters = [IdOf(1), IdOf(2)];
        var members = new Configuration(Lsn.None, [.. voters.Select(node => new Member(node, 1))], []);

        Assert.Equal(PlacementStepKind.MakeReader, Next(members, voters));
        Assert.Equal(PlacementStepKind.None, Next(members = members.WithReader(Far), voters));
        Assert.Equal(PlacementStepKind.Add, Next(members, [.. voters, Far]));
        Assert.Equal(PlacementStepKind.MakeReader, Next(members.WithPromise(Far), voters));
        Assert.Equal(PlacementStepKind.MakeReader, Next(members.WithVoter(Far), voters));
        Assert.Equal(PlacementStepKind.Remove, PlacementStep.Next([.. voters], members, IdOf(1)).Kind);

        static PlacementStepKind Next(Configuration members, Guid[] desired) =>
            PlacementStep.Next([.. desired], [Far], members, IdOf(1)).Kind;
    }

    [Fact]
    public void A_sole_voter_forms_the_Akka_cluster_without_its_reader_which_never_does()
    {
        var content = WithReader(voters: 1);

        Assert.Equal(JoinStep.Form, new JoinCore(content.Nodes[0]).Decide(content, [], welcomed: false, now: 0).Step);
        Assert.Equal(JoinStep.Wait, new JoinCore(content.Nodes[1]).Decide(content, [], welcomed: false, now: 0).Step);
    }

    private static (string Error, TopologyContent? Changed) Apply(TopologyContent content, AdminOperation verb, int node, int argument) =>
        AdminRules.Apply(content, new AdminRequest(1, verb, IdOf(node), argument), _ => true, new ShardMembersMap());

    private static Guid IdOf(int number) => new(number, 0, 0, new byte[8]);

    private static NodeEntry EntryOf(int index) => new(IdOf(index + 1), $"n{index}", $"akka.tcp://c@h:{index + 1}", "", "", "");

    private static TopologyContent Moving(TopologyContent content) =>
        MoveRules.Begin(content, 1, new(MoveGoal.Count, 2), _ => true).Changed!;

    private static TopologyContent WithReader(int voters, int databases = Reader.AllDatabases) =>
        TopologyContent.Initial(IdOf(9), 1, 3, Enumerable.Range(0, voters).Select(EntryOf), level: 8)
            .WithAnnounced(EntryOf(voters))!.WithRole(IdOf(voters + 1), databases)!;
}
