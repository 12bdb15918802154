using System.Text.RegularExpressions;
using Cluster.TestPlan;
using Cluster.TestSupport;
using Xunit;
using TestMethod = Cluster.TestPlan.TestMethod;

namespace Cluster.Conventions.Tests;

/// <summary>What .ci/run and .ci/full select, and what their last line makes of the results.</summary>
public class TestPlanTests
{
    [Fact]
    public void The_core_has_the_named_classes_and_methods_and_refuses_a_name_without_a_test()
    {
        TestMethod[] tests = [Slow("One", "A"), Slow("One", "B"), Slow("Two", "A"), Slow("Two", "B"), new("Project", "Space.Quick", "A")];
        Assert.Equal(tests[..3], CoreTests.Select(tests, ["# a comment", "", "One", "Two.A # another"]));
        Assert.Contains("Renamed", Assert.Throws<PlanException>(() => CoreTests.Select(tests, ["One", "Renamed"])).Message);
        Assert.Contains("Quick", Assert.Throws<PlanException>(() => CoreTests.Select(tests, ["Quick"])).Message);
    }

    [Fact]
    public void Batches_have_each_test_once_with_its_own_tools_and_divide_only_scenarios()
    {
        TestMethod[] tests =
        [
            .. from project in (string[])["Cluster.Scenarios", "Cluster.Node.Tests"]
            from number in Enumerable.Range(0, 60)
            select Slow($"Class{number / 3}", $"Test{number}") with { Project = project, Needs = number % 4 == 0 ? ["tool"] : [] },
        ];
        var batches = Batch.Of(tests);
        Assert.Equal(tests.Length, batches.Sum(batch => batch.Tests.Count));
        Assert.Empty(tests.Except(batches.SelectMany(batch => batch.Tests)));
        Assert.Distinct(batches.Select(batch => batch.Name));
        Assert.All(batches, batch => Assert.All(batch.Tests, test => Assert.Equal(batch.Needs, string.Join(' ', test.Needs))));
        var divided = batches.Where(batch => batch.Subject != batch.Project);
        Assert.Equal(["Cluster.Scenarios"], divided.Select(batch => batch.Project).Distinct());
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

    private static TestMethod Slow(string type, string method) => new("Project", $"Space.{type}", method) { Tier = 2 };

    private static TestResult Result(string method, double seconds, string outcome = "Passed") =>
        new("Class", method, outcome, seconds);
}
