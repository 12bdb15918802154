using Cluster.Actors.Tests.Wire;
using Cluster.Shards.Topology.Bootstrap;
using Xunit;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

public sealed class ClusterLineageTests
{
    private static readonly ClusterLineage Born = new(Guid.NewGuid(), 0, Guid.Empty);

    [Fact]
    public void A_newer_recovery_generation_supersedes_an_older_one()
    {
        var recovered = Born.Recovered(Guid.NewGuid());
        Assert.Equal(LineageRelation.GivenUp, recovered.Judge(Born));
        Assert.Equal(LineageRelation.Superseded, Born.Judge(recovered));
        Assert.Equal(LineageRelation.Same, recovered.Judge(recovered with { }));
        Assert.Equal(LineageRelation.GivenUp, recovered.Recovered(Guid.NewGuid()).Judge(recovered));
    }

    [Fact]
    public void Independent_recoveries_have_different_lineages() =>
        Assert.Equal(LineageRelation.Parted, Born.Recovered(Guid.NewGuid()).Judge(Born.Recovered(Guid.NewGuid())));

    [Fact]
    public void A_recovery_of_another_cluster_does_not_supersede_this_one() =>
        Assert.Equal(LineageRelation.OtherCluster, Born.Judge((Born with { ClusterId = Guid.NewGuid() }).Recovered(Guid.NewGuid())));

    [Fact]
    public void A_given_up_topology_is_not_newer_even_with_a_higher_epoch()
    {
        var own = ControlSamples.Content with { RecoveryGeneration = 1, Recovery = Guid.NewGuid() };
        Assert.False((ControlSamples.Content with { Epoch = own.Epoch + 100 }).IsNewerThan(own));
        Assert.True((own with { Epoch = own.Epoch + 1 }).IsNewerThan(own));
        Assert.Equal(own.Lineage, TopologyContent.Decode(own.Encode()).Lineage);
    }

    [Fact]
    public void A_node_refuses_to_run_on_given_up_or_partly_recovered_data()
    {
        var content = ControlSamples.Content;
        var state = new BootstrapState(null, [], content);
        Assert.Null(state.Refusal("data", content.ClusterId, FeatureRange.OfThisBuild));
        Assert.Null(BootstrapState.Empty.Refusal("data", ownCluster: null, FeatureRange.OfThisBuild));
        Assert.Contains("is missing", BootstrapState.Empty.Refusal("data", content.ClusterId, FeatureRange.OfThisBuild));
        Assert.Contains("given up", Stored(state with { SupersededBy = content.Lineage.Recovered(Guid.NewGuid()) }).Refusal("data",
            content.ClusterId, FeatureRange.OfThisBuild));
        Assert.Contains(
            "was interrupted", Stored(state with { Recovering = content }).Refusal("data", content.ClusterId, FeatureRange.OfThisBuild));
    }

    private static BootstrapState Stored(BootstrapState state) => BootstrapState.Decode(state.Encode(), state.Format);
}
