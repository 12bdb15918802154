using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>docs/guarantees.md lists the tests of each promise. Renaming or deleting one must not leave a promise unchecked.</summary>
public partial class NamedTestsTests
{
    private static readonly string Page = File.ReadAllText(Repository.Path("docs", "guarantees.md"));

    private static readonly Dictionary<string, string> Projects = new()
    {
        ["C"] = "Cluster.Simulation",
        ["A"] = "Cluster.Actors.Tests",
        ["N"] = "Cluster.Node.Tests",
        ["S"] = "Cluster.Scenarios",
        ["T"] = "Cluster.Storage.Tests",
    };

    [Fact]
    public void Every_promise_names_a_test()
    {
        var promises = Promise().Matches(Page, Page.IndexOf("\n## ", StringComparison.Ordinal));
        Assert.NotEmpty(promises);
        Assert.All(promises, promise => Assert.Matches(NamedTest(), promise.Value));
    }

    [Fact]
    public void Every_named_test_exists()
    {
        var files = Projects.ToDictionary(
            project => project.Key, project => Repository.Sources("tests", project.Value).ToLookup(Path.GetFileNameWithoutExtension));
        Assert.All(NamedTest().Matches(Page), test =>
        {
            var sources = files[test.Groups["project"].Value][test.Groups["file"].Value].Select(File.ReadAllText);
            string declaration = $@"public (async )?(void|Task) {test.Groups["name"].Value}\(";
            Assert.True(sources.Any(source => Regex.IsMatch(source, declaration)), $"{test.Value} does not exist");
        });
    }

    /// <summary>A top-level list item with its indented lines.</summary>
    [GeneratedRegex(@"^- .*(\n  .*)*", RegexOptions.Multiline)]
    private static partial Regex Promise();

    /// <summary>C/ElectionTests `A_test`</summary>
    [GeneratedRegex(@"\b(?<project>[A-Z])/(?<file>\w+)\s+`(?<name>\w+)`")]
    private static partial Regex NamedTest();
}
