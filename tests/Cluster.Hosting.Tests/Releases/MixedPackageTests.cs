using System.Text.RegularExpressions;
using Xunit;
using static Cluster.Hosting.Tests.Releases.PackageFeed;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>Builds projects that reference the packages, in one version or in two.</summary>
[Trait("Tier", "2")]
public sealed class MixedPackageTests(PackageFeed feed) : IClassFixture<PackageFeed>
{
    [Fact]
    public void Packages_require_exactly_their_own_version_of_each_other() =>
        Assert.Equal([$"[{New}]"], BuiltTree.Current.Packages.SelectMany(feed.RangesOf).Distinct());

    [Fact]
    public async Task A_mixture_through_project_references_fails_with_one_message()
    {
        feed.AddProject("old", Package("Cluster.Persistence", Old), Package("Cluster.Sqlite.EntityFrameworkCore", Old));
        feed.AddProject("new", Package("Cluster.Buckets", New), Package("Cluster.Sqlite.Client", New));
        feed.AddProject("mixed", Project("old"), Project("new"), Package(Foreign, Old), Package("Cluster.Journal", Old));

        var (output, succeeded) = await feed.BuildAsync("mixed");

        Assert.False(succeeded, output);
        string error = Assert.Single(Regex.Matches(output, @"\berror .*").Select(line => line.Value).Distinct());
        Assert.StartsWith("error CLUSTER001: ", error);
        Assert.Contains($"{Old} of Cluster.Persistence, Cluster.Storage, Cluster.Sqlite.EntityFrameworkCore", error);
        Assert.Contains($"{New} of Cluster.Buckets, Cluster.Platform, Cluster.Sqlite.Client", error);
        Assert.Contains("Give all Cluster packages the same version", error);
        Assert.DoesNotContain(Foreign, error);
        Assert.DoesNotContain("Cluster.Journal", error);
    }

    [Fact]
    public async Task Packages_that_share_no_internals_may_differ()
    {
        feed.AddProject(
            "apart", Package("Cluster.Persistence", New), Package("Cluster.Buckets", New), Package("Cluster.Journal", Old),
            Package("Cluster.Sqlite.EntityFrameworkCore", Old), Package(Foreign, Old));

        var (output, succeeded) = await feed.BuildAsync("apart");

        Assert.True(succeeded, output);
    }

    private static string Package(string name, string version) => $"<PackageReference Include='{name}' Version='{version}' />";

    private static string Project(string name) => $"<ProjectReference Include='../{name}/{name}.csproj' />";
}
