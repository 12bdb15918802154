using Cluster.TestPlan;
using Xunit;
using TestMethod = Cluster.TestPlan.TestMethod;

namespace Cluster.Conventions.Tests;

/// <summary>What .ci/run selects, and when it refuses.</summary>
public class BudgetTests
{
    private readonly List<TestMethod> _tests = [];
    private readonly Durations _durations = new();

    [Fact]
    public void The_core_and_the_turns_have_each_slow_test_once_and_no_turn_exceeds_its_budget()
    {
        AddRandom(300);
        _tests.Add(new("Project", "Project.Quick", "Test"));
        var budget = new Budget(_tests, ["Class7"], _durations);

        Assert.Equal(["Project.Class7"], budget.Core.Select(test => test.Class).Distinct());
        Assert.Equal(NamesOf(_tests.SkipLast(1)).Order(), NamesOf(budget.Turns.SelectMany(turn => turn).Concat(budget.Core)).Order());
        Assert.All(budget.Turns, turn => Assert.InRange(budget.CostOf(turn), 1, Budget.TurnSeconds));
        Assert.Empty(budget.Violations());
    }

    [Fact]
    public void New_tests_make_more_turns_and_keep_the_order_of_the_others()
    {
        AddRandom(100);
        var before = new Budget(_tests, [], _durations).Turns;
        AddRandom(100);
        var after = new Budget(_tests, [], _durations).Turns;

        string[] old = [.. NamesOf(before.SelectMany(turn => turn))];
        Assert.Equal(old, NamesOf(after.SelectMany(turn => turn)).Where(old.Contains));
        Assert.True(after.Count > before.Count);
    }

    [Fact]
    public void Batches_have_each_test_once_and_names_of_their_own_and_none_is_longer_than_a_turn()
    {
        AddRandom(300);
        var budget = new Budget(_tests, [], _durations);
        var batches = budget.BatchesOf(_tests);
        Assert.Contains(batches, batch => batch.Piece > 0);
        Assert.Equal(NamesOf(_tests).Order(), NamesOf(batches.SelectMany(batch => batch.Tests)).Order());
        Assert.Distinct(batches.Select(batch => batch.Name));
        Assert.All(batches, batch => Assert.InRange(budget.CostOf(batch.Tests), 0, Budget.TurnSeconds));
    }

    [Fact]
    public void A_turn_pays_once_for_each_tool_that_the_core_lacks()
    {
        _durations.Set(Durations.Tools, "shared", 1000);
        _durations.Set(Durations.Tools, "own", 100);
        Add("Core", 1, "shared");
        Add("First", 20, "own", "shared");
        Add("Second", 30, "own", "shared");
        var budget = new Budget(_tests, ["Core"], _durations);
        Assert.InRange(budget.CostOf(Assert.Single(budget.Turns)), 150, 160);
    }

    [Fact]
    public void A_core_that_exceeds_the_fixed_part_is_refused()
    {
        _durations.Set(Durations.Steps, "build", Budget.FixedSeconds - 100);
        Add("Core", 50);
        Add("More", 60);
        Assert.Empty(new Budget(_tests, ["Core"], _durations).Violations());
        Assert.Contains("and the core are recorded at", Assert.Single(new Budget(_tests, ["Core", "More"], _durations).Violations()));
    }

    [Fact]
    public void More_tests_of_the_first_tier_exceed_the_fixed_part_without_a_new_record()
    {
        _durations.Set(Durations.Steps, Budget.FirstTier, Budget.FixedSeconds - 1);
        _durations.Set(Durations.Counts, Budget.FirstTier, 1);
        _tests.Add(new("Project", "Project.Quick", "First"));
        Assert.Empty(new Budget(_tests, [], _durations).Violations());
        _tests.Add(new("Project", "Project.Quick", "Second"));
        Assert.Single(new Budget(_tests, [], _durations).Violations());
    }

    [Fact]
    public void A_test_that_fits_no_turn_is_refused_by_name()
    {
        Add("Short", 1);
        Add("Long", Budget.TurnSeconds + 1);
        Assert.StartsWith("Project.Long.", Assert.Single(new Budget(_tests, [], _durations).Violations()));
    }

    [Fact]
    public void Too_many_tests_without_a_duration_are_refused()
    {
        for (int i = 0; i < Budget.UnrecordedMax; i++) _tests.Add(new("Project", "Project.New", $"Test{i}") { Tier = 2 });
        Assert.Empty(new Budget(_tests, [], _durations).Violations());
        _tests.Add(new("Project", "Project.New", "Last") { HasLoops = true });
        Assert.Contains("no recorded duration", Assert.Single(new Budget(_tests, [], _durations).Violations()));
    }

    [Fact]
    public void A_name_in_the_core_that_matches_no_test_is_refused()
    {
        Add("Renamed", 1);
        Assert.Contains("Old", Assert.Throws<PlanException>(() => new Budget(_tests, ["Old"], _durations)).Message);
    }

    private static IEnumerable<string> NamesOf(IEnumerable<TestMethod> tests) => tests.Select(test => test.FullName);

    private void AddRandom(int count)
    {
        var random = new Random(_tests.Count);
        for (int i = 0; i < count; i++) Add($"Class{random.Next(40)}", random.Next(1, 60), random.Next(4) == 0 ? ["tool"] : []);
    }

    private void Add(string name, double seconds, params string[] needs)
    {
        var test = new TestMethod("Project", $"Project.{name}", $"Test{_tests.Count}") { Tier = 2, RunsAlone = true, Needs = needs };
        _tests.Add(test);
        _durations.Set(test.Class, test.Method, seconds);
    }
}
