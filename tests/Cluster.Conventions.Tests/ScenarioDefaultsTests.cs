using System.Text.RegularExpressions;
using Cluster.TestSupport;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Conventions.Tests;

/// <summary>Scenarios prove the set-up that the manual recommends, unless their subject is an older one.</summary>
public class ScenarioDefaultsTests(ITestOutputHelper output)
{
    /// <summary>The classes that have only nodes without the set of defaults.</summary>
    private static readonly string[] Older =
    [
        "UpgradedAccessScenarios", // a cluster of the last release
        "FutureTimesScenarios", // a golden folder from before the set
    ];

    /// <summary>The classes that have nodes with the set and without.</summary>
    private static readonly string[] Both =
    [
        "UpgradeScenarios", "ReleasedConfigurationScenarios", // the last release's defaults
        "RestorableScenarios", // nodes with different archives
        "AlarmScenarios", // nodes whose settings differ
        "FailoverScenarios", // a node without a majority that keeps its clients
        "ReaderScenarios", "VerdictScenarios", "LostDiskScenarios", // nodes that serve after a start without the meta shard
        "ReplacementScenarios", // the same
        "TelemetryScenarios", // the routes that adopt the set
    ];

    private static readonly string[] WithoutNodes =
        ["FileBucketScenarios", "SqliteProcessScenarios", "SqliteTortureScenarios"];

    [Fact]
    public void Only_the_listed_scenarios_have_nodes_without_the_set_of_defaults()
    {
        var classes = Repository.Sources("tests").Where(file => file.EndsWith("Scenarios.cs", StringComparison.Ordinal))
            .ToDictionary(file => Path.GetFileNameWithoutExtension(file), File.ReadAllText);
        var asking = classes.Where(pair => AsksForOlderDefaults(pair.Value)).Select(pair => pair.Key);

        Assert.Equal(Older.Concat(Both).Order(), asking.Order());
        Assert.Empty(WithoutNodes.Except(classes.Keys));
        int recommended = classes.Count - Older.Length - Both.Length - WithoutNodes.Length;
        output.WriteLine($"Of {classes.Count} classes, {recommended} have the recommended defaults, {Older.Length} the older ones, "
            + $"{Both.Length} both, and {WithoutNodes.Length} no node.");
    }

    /// <summary>By name, or through a helper whose nodes may lack the set.</summary>
    private static bool AsksForOlderDefaults(string source) =>
        Regex.IsMatch(source, @"\bOlderDefaults\b|\bNodeProcess\.StartNode\(");
}
