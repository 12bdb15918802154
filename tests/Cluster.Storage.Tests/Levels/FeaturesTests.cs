using Cluster.Storage.Levels;
using Xunit;

namespace Cluster.Storage.Tests.Levels;

public sealed class FeaturesTests
{
    private static readonly Feature[] Every = Enum.GetValues<Feature>();

    [Fact]
    public void Every_level_after_the_first_brings_a_feature_up_to_the_highest() => Assert.Equal(
        Enumerable.Range(Features.FirstLevel + 1, Features.HighestLevel - Features.FirstLevel), Every.Select(Features.LevelOf).Distinct());

    [Fact]
    public void Nothing_is_allowed_before_a_topology_says_so()
    {
        IFeatures[] sources = [default(Features), new CurrentFeatures(), Features.At(Features.FirstLevel)];
        Assert.All(sources, source => Assert.DoesNotContain(Every, feature => source.Allows(feature) || source.Expects(feature)));
    }

    [Fact]
    public void A_feature_is_expected_during_a_raise_and_allowed_for_good_after_it()
    {
        var current = new CurrentFeatures();

        current.Adopt(new Features(Level: 7, RequiredLevel: 8));
        Assert.Equal((true, false), (current.Expects(Feature.SharedCode), current.Allows(Feature.SharedCode)));

        current.Adopt(Features.At(8));
        current.Adopt(Features.At(7));
        Assert.Equal((true, false), (current.Allows(Feature.SharedCode), current.Expects(Feature.StoredSettings)));
    }
}
