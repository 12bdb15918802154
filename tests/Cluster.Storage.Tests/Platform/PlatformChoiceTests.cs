using Cluster.Platform;
using Xunit;

namespace Cluster.Storage.Tests.Platform;

public sealed class PlatformChoiceTests
{
    [Theory]
    [InlineData(null, true, false)]
    [InlineData("", false, true)]
    [InlineData("linux", true, false)]
    [InlineData("Portable ", true, true)]
    public void The_system_chooses_the_form_unless_the_variable_does(string? value, bool hasLinuxForm, bool isPortable) =>
        Assert.Equal(isPortable, CurrentPlatform.ChoosesPortable(value, hasLinuxForm));

    [Theory]
    [InlineData("windows", true)]
    [InlineData("linux", false)]
    public void A_form_that_the_system_lacks_is_refused(string value, bool hasLinuxForm) => Assert.StartsWith(
        $"CLUSTER_PLATFORM is '{value}'; expected",
        Assert.Throws<PlatformNotSupportedException>(() => CurrentPlatform.ChoosesPortable(value, hasLinuxForm)).Message);
}
