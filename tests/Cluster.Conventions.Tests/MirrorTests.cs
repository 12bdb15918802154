using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>The path of a source file predicts the path of its tests.</summary>
public partial class MirrorTests
{
    /// <summary>Each test project costs seconds in every run, so the tests of a small package lie in a neighbour's.</summary>
    private static readonly Dictionary<string, string> SmallPackages = new()
    {
        ["Cluster.Client"] = "Cluster.Sqlite.Client.Tests/OneClient",
        ["Cluster.Client.AspNetCore"] = "Cluster.Sqlite.Client.Tests/OneClient",
        ["Cluster.Client.EntityFrameworkCore"] = "Cluster.Sqlite.Client.Tests/OneClient",
        ["Cluster.Client.Journal"] = "Cluster.Sqlite.Client.Tests/OneClient",
        ["Cluster.Connections"] = "Cluster.Sqlite.Client.Tests",
        ["Cluster.Feed"] = "Cluster.Node.Tests/Feeds",
        ["Cluster.Journal.Embedded"] = "Cluster.Journal.Tests/Embedded",
        ["Cluster.Platform"] = "Cluster.Storage.Tests/Platform",
        ["Cluster.Sqlite.Daemon"] = "Cluster.Node.Tests/Daemon",
        ["Cluster.Sqlite.EntityFrameworkCore"] = "Cluster.Sqlite.Client.Tests/EntityFrameworkCore",
        ["Cluster.TestKit"] = "Cluster.Hosting.Tests/TestClusters",
        ["Cluster.Tool"] = "Cluster.Node.Tests",
    };

    /// <summary>Their subjects are not in src.</summary>
    private static readonly string[] WithoutSource =
        ["Cluster.Bench.Tests", "Cluster.Conventions.Tests", "Cluster.Hosting.Tests/Releases", "Cluster.Twins.Tests"];

    [Fact]
    public void Every_source_project_has_a_test_project()
    {
        var projects = Repository.Sources("src").Select(file => ProjectOf(MirrorOf(file))).Distinct();
        Assert.Empty(projects.Except(TestFiles().Select(file => ProjectOf(FolderOf(file)))));
    }

    [Fact]
    public void Each_folder_of_a_test_project_is_a_folder_of_its_source_project_or_Support()
    {
        var mirrors = Repository.Sources("src").Select(MirrorOf).ToHashSet();
        var strays = TestFiles().Select(FolderOf).Distinct()
            .Where(folder => folder.Split('/') is not [_, "Support", ..])
            .Where(folder => !mirrors.Any(mirror => IsWithin(mirror, folder)));
        Assert.Equal(WithoutSource, strays.Order());
    }

    [Fact]
    public void A_test_class_named_after_a_type_of_its_source_project_lies_in_the_folder_of_that_type()
    {
        var homes = (from file in Repository.Sources("src")
                     from type in TypesIn(file)
                     select (Class: type + "Tests", Folder: MirrorOf(file)))
            .ToLookup(home => (ProjectOf(home.Folder), home.Class), home => home.Folder);
        var strays =
            from file in TestFiles()
            from name in TypesIn(file)
            let folders = homes[(ProjectOf(FolderOf(file)), name)]
            where folders.Any() && !folders.Contains(FolderOf(file))
            select $"{FolderOf(file)}/{name}";

        // It tests BLPOP and its like. The type Blocking has nothing to do with them.
        Assert.Equal(["Cluster.Server.Tests/Redis/BlockingTests"], strays);
    }

    private static IEnumerable<string> TestFiles() =>
        Repository.Sources("tests").Where(file => ProjectOf(FolderOf(file)).EndsWith(".Tests", StringComparison.Ordinal));

    /// <summary>The folder for the tests of a source file.</summary>
    private static string MirrorOf(string file)
    {
        string folder = FolderOf(file);
        string project = ProjectOf(folder);
        return SmallPackages.GetValueOrDefault(project, project + ".Tests") + folder[project.Length..];
    }

    /// <summary>Below src or tests, with slashes.</summary>
    private static string FolderOf(string file) =>
        string.Join('/', Path.GetRelativePath(Repository.Root, file).Split(Path.DirectorySeparatorChar)[1..^1]);

    private static string ProjectOf(string folder) => folder.Split('/')[0];

    private static bool IsWithin(string folder, string parent) => $"{folder}/".StartsWith($"{parent}/", StringComparison.Ordinal);

    private static IEnumerable<string> TypesIn(string file) =>
        TopLevelType().Matches(Repository.Text(file)).Select(type => type.Groups["name"].Value);

    [GeneratedRegex(@"^(\w+ )*(class|struct|record|interface|enum) (?<name>[A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TopLevelType();
}
