using System.Xml.Linq;
using Cluster.Node.Tests;
using Xunit;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>The check that applications get with the packages has its own list of who shares internals with whom.</summary>
public sealed class PackageFamilyTests
{
    private static readonly string[][] Families =
        [.. XElement.Load(Repository.Path("src", "MixedVersions.targets")).Descendants("_ClusterMember").Select(NamesIn)];

    private static readonly (string Owner, string Friend)[] Friendships =
    [
        // Cluster.Connections needs no check: every package that depends on it asks for its exact version.
        .. from owner in BuiltTree.Current.Packages.Except(["Cluster.Connections"])
           from item in FilesOf(owner).Descendants("InternalsVisibleTo")
           from friend in NamesIn(item).Intersect(BuiltTree.Current.Packages)
           select (owner, friend),
    ];

    [Fact]
    public void Packages_that_share_internals_are_in_one_family() =>
        Assert.All(Friendships, pair => Assert.Contains(Families, family => family.Contains(pair.Owner) && family.Contains(pair.Friend)));

    [Fact]
    public void Each_package_shares_internals_with_another_of_its_family()
    {
        foreach (string[] family in Families)
        {
            var inside = Friendships.Where(pair => family.Contains(pair.Owner) && family.Contains(pair.Friend));
            Assert.Empty(family.Except(inside.SelectMany(pair => new[] { pair.Owner, pair.Friend })));
        }
    }

    /// <summary>The project's file, and those that it imports.</summary>
    private static XElement[] FilesOf(string project)
    {
        var file = XElement.Load(Repository.Path("src", project, project + ".csproj"));
        var imports = file.Descendants("Import").Select(import => Repository.Path("src", project, import.Attribute("Project")!.Value));
        return [file, .. imports.Select(XElement.Load)];
    }

    private static string[] NamesIn(XElement item) => item.Attribute("Include")!.Value.Split(';', StringSplitOptions.TrimEntries);
}
