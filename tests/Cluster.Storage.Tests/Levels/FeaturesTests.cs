using Cluster.Storage.Levels;
using Xunit;

namespace Cluster.Storage.Tests.Levels;

public sealed class FeaturesTests
{
    private static readonly Feature[] Every = Enum.GetValues<Feature>();

    [Fact]
    public void Every_level_after_the_base_brings_a_feature_up_to_the_highest() => Assert.Equal(
        Enumerable.Range(Features.BaseLevel + 1, Features.HighestLevel - Features.BaseLevel), Every.Select(Features.LevelOf).Distinct());

    [Fact]
    public void A_feature_is_allowed_only_once_the_raise_to_its_level_has_ended()
    {
        Features[] before = [Features.None, new(Level: 10, RequiredLevel: 10), new(Level: 10, RequiredLevel: 11)];
        Assert.All(before, features => Assert.DoesNotContain(Every, features.Allows));
        Assert.True(new Features(Level: 11, RequiredLevel: 11).Allows(Feature.SingleSettings));
    }
}
