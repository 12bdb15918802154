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
        Assert.Contains($"{Old} of Cluster.Persistence, Cluster.Sqlite.EntityFrameworkCore", error);
        Assert.Contains($"{New} of Cluster.Buckets, Cluster.Storage, Cluster.Sqlite.Client", error);
        Assert.Contains("Give all Cluster packages the same version", error);
        Assert.DoesNotContain(Foreign, error);
        Assert.DoesNotContain("Cluster.Journal", error);
    }

    [Fact]
    public async Task Packages_that_share_no_internals_may_differ()
    {
        feed.AddProject(
            "apart", Package("Cluster.Hosting", New), Package("Cluster.Buckets", New), Package("Cluster.Journal", Old),
            Package("Cluster.Sqlite.EntityFrameworkCore", Old), Package(Foreign, Old));

        var (output, succeeded) = await feed.BuildAsync("apart");

        Assert.True(succeeded, output);
    }

    [Fact]
    public async Task A_typed_call_on_a_bucket_gets_a_notice_that_fails_no_build()
    {
        feed.AddProject("typed", Package("Cluster.Buckets", New));
        feed.AddSource("typed", """
            using Cluster.Buckets;
            record Order(int Id)
            {
                void Typed(Bucket bucket) => bucket.Insert(this);
                object Remote(IBucket bucket) => bucket.GetAsync<Order>(1);
                object Untyped(Bucket bucket) => (bucket.Insert("{}"), bucket.Get<MongoDB.Bson.BsonDocument>(1), bucket.Get<byte[]>(1));
                object Current(DocumentStore store) => store.Collection<Order>().InsertAsync(this);
            }
            """);

        var (output, succeeded) = await feed.BuildAsync("typed", "-v quiet -warnaserror -p:TreatWarningsAsErrors=true -p:ErrorLog=log");

        // The compiler prints no suggestions, but lists them in that file.
        Assert.True(succeeded, output);
        var notices = Regex.Matches(feed.TextOf("typed", "log"), """(?s)"ruleId": "CLUSTER002".*?<Order>.*?"startLine": (\d+)""");
        Assert.Equal(["4", "5"], notices.Select(notice => notice.Groups[1].Value).Order());
    }

    private static string Package(string name, string version) => $"<PackageReference Include='{name}' Version='{version}' />";

    private static string Project(string name) => $"<ProjectReference Include='../{name}/{name}.csproj' />";
}
