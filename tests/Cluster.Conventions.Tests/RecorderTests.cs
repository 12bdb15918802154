using System.Text.RegularExpressions;
using Cluster.TestPlan;
using Cluster.TestSupport;
using Xunit;
using TestMethod = Cluster.TestPlan.TestMethod;

namespace Cluster.Conventions.Tests;

/// <summary>What .ci/record and the last line of a run make of the results.</summary>
public class RecorderTests
{
    private static readonly TestMethod[] Tests = [new("Project", "Class", "A") { Tier = 2 }, new("Project", "Class", "B") { Tier = 2 }];

    [Fact]
    public void A_test_that_failed_keeps_its_duration_and_one_that_is_gone_loses_it()
    {
        var recorded = Durations.Parse("[Class]\r\n  1 A\r\n  2.5 B\r\n  3 Gone\r\n");
        var merged = Recorder.Merge(recorded, Tests, [Result("A", 7), Result("A", 1), Result("B", 90, "Failed")], new Durations());
        Assert.Equal([("A", 8), ("B", 2.5)], Durations.Parse(merged.ToString()).In("Class"));
    }

    [Fact]
    public void A_test_that_ran_twice_counts_once_unless_it_failed()
    {
        TestResult[] again = [Result("A", 1), Result("B", 1)];
        Assert.Equal("2 passed, 0 failed, 0 skipped", $"{new Summary([], [Result("A", 1)], again)}");
        Assert.Equal("2 passed, 1 failed, 0 skipped", $"{new Summary([], [Result("A", 1, "Failed")], again)}");
    }

    [Fact]
    public void A_planned_test_without_a_result_fails_the_run()
    {
        Assert.True(new Summary(["Class.A"], [], [Result("A", 1)]).IsGreen);
        Assert.False(new Summary(["Class.A", "Class.B"], [Result("B", 1)], [Result("A", 1)]).IsGreen);
    }

    [Fact]
    public void Every_tool_that_a_test_names_is_in_the_toolbox()
    {
        var tools = Regex.Matches(Repository.Text(".ci", "toolbox"), @"(?m)^tool_(\S+)\(\)").Select(tool => tool.Groups[1].Value);
        string[] named =
        [
            .. Repository.Sources("tests").SelectMany(file => Regex.Matches(File.ReadAllText(file), """Trait\("Needs", "([^"]+)"\)"""))
                .SelectMany(trait => trait.Groups[1].Value.Split(' ')),
        ];
        Assert.Contains("valkey", named);
        Assert.Empty(named.Except(tools));
    }

    private static TestResult Result(string method, double seconds, string outcome = "Passed") =>
        new("Class", method, outcome, seconds);
}
