using System.Text.RegularExpressions;
using Cluster.Scenarios.Life.Careless;
using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Life.Steps;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Scenarios.Life;

public class PlanTests
{
    private const string WithWayBack = "upgrade go-back upgrade raise";

    private static readonly TimeSpan Length = TimeSpan.FromMinutes(5);

    /// <summary>They read a cluster, an archive or files.</summary>
    private static readonly string[] ReadingVerbs =
    [
        "status", "nodes", "config", "config get", "top", "diagnose", "verify", "wal", "wal dump", "wal verify", "archive", "archive list",
        "archive verify", "archive find", "archive status", "slot", "slot list", "slot history", "journal", "journal list", "journal ids",
        "journal events", "journal offset", "sqlite", "sqlite query", "sqlite ltx", "sqlite validate", "sqlite export", "sqlite version",
        "bucket", "bucket export", "bucket find", "bucket count", "bucket explain", "bucket distinct", "bucket status", "bucket verify",
        "placement", "level", "version", "keep check",
    ];

    /// <summary>They back up or restore a SQLite file, and change no cluster.</summary>
    private static readonly string[] FileVerbs =
    [
        "sqlite replicate", "sqlite restore", "sqlite databases", "sqlite status", "sqlite reset", "sqlite sync", "sqlite start",
        "sqlite stop", "sqlite register", "sqlite unregister", "sqlite list", "sqlite info",
    ];

    /// <summary>They run before a cluster is founded from files.</summary>
    private static readonly string[] FoundingVerbs = ["secrets"];

    /// <summary>They run throughout every life.</summary>
    private static readonly string[] LastingVerbs = ["export", "changes"];

    [Fact]
    public void Each_verb_that_changes_a_cluster_has_a_step()
    {
        var verbs = Regex.Matches(Repository.Text("docs", "reference", "verbs.md"), "^#+ cluster (.+)$", RegexOptions.Multiline)
            .Select(heading => heading.Groups[1].Value);
        string[] accounted =
            [.. StepKinds.All.SelectMany(kind => kind.Verbs), .. LastingVerbs, .. ReadingVerbs, .. FileVerbs, .. FoundingVerbs];
        Assert.Equal(verbs.Order(), accounted.Order());
    }

    [Fact]
    public void Each_verb_that_changes_a_cluster_has_a_chore()
    {
        string[] lines = [.. Chore.All.SelectMany(chore => chore.Lines).Select(line => line + " ")];
        Assert.All(
            StepKinds.All.SelectMany(kind => kind.Verbs),
            verb => Assert.Contains(lines, line => line.StartsWith(verb + " ", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_hundred_careless_seeds_have_every_chore_and_every_wrong_input_and_are_read_back_from_their_text()
    {
        Plan[] plans = [.. Enumerable.Range(0, 100).Select(seed => CarelessPlanner.Of(seed, Length))];
        Assert.All(plans[..5], plan => Assert.Equal(plan.ToString(), Plan.Parse(plan.ToString()).ToString()));
        Slip[] slips = [.. plans.SelectMany(plan => plan.Steps).DistinctBy(step => step.ToString()).Select(Slip.Of)];
        Assert.Empty(Chore.All.Except(slips.Select(slip => slip.Chore)));
        Assert.Empty(Chore.All.SelectMany(Slip.AllOf).Where(slip => slip.IsOfInput && !slip.IsHasty).Except(slips));
    }

    [Fact]
    public void A_seed_has_one_plan_which_is_read_back_from_its_text()
    {
        foreach (int seed in Enumerable.Range(0, 100))
        {
            string text = Planner.Of(seed, Length).ToString();
            Assert.Equal(text, Planner.Of(seed, Length).ToString());
            Assert.Equal(text, Plan.Parse(text.Replace("\n", "\r\n  ")).ToString());
        }
    }

    [Fact]
    public void A_hundred_seeds_have_every_step_and_half_of_them_are_upgraded_from_the_last_release()
    {
        Plan[] plans = [.. Enumerable.Range(0, 100).Select(seed => Planner.Of(seed, Length))];
        var missing = StepKinds.All.Except(plans.SelectMany(plan => plan.Steps).Select(step => step.Kind));
        Assert.Equal([Slip.StepName], missing.Select(kind => kind.Name));
        Assert.Equal(50, plans.Count(plan => plan.Founding.IsOnLastRelease));
        Assert.All(plans, plan => Assert.Equal(plan.Founding.IsOnLastRelease, UpgradeOf(plan) is "upgrade raise" or WithWayBack));
        Assert.Equal(25, plans.Count(plan => UpgradeOf(plan) == WithWayBack));
    }

    [Fact]
    public void Half_of_the_new_clusters_are_founded_from_files_and_some_of_each_kind_read_under_a_lease()
    {
        Founding[] foundings = [.. Enumerable.Range(0, 100).Select(seed => Planner.Of(seed, Length).Founding)];
        Assert.Equal([25, 25], foundings.Where(one => !one.IsOnLastRelease).CountBy(one => one.IsFromFiles).Select(kind => kind.Value));
        Assert.Equal(6, foundings.DistinctBy(one => (one.IsOnLastRelease, one.IsFromFiles, one.HasLease)).Count());
    }

    [Fact]
    public void The_seed_of_every_CI_run_upgrades_with_the_way_back_and_takes_the_leader_by_partition_disk_and_kill()
    {
        if (SuitsCi(LifeRunScenarios.UsualSeed)) return;
        var suitable = Enumerable.Range(0, 2_000_000).Select(twenties => twenties * 20).Where(SuitsCi).Take(5);
        Assert.Fail("Choose another seed:\n" + string.Join("\n\n", suitable.Select(LifeRunScenarios.UsualPlanOf)));

        static bool SuitsCi(int seed)
        {
            var plan = LifeRunScenarios.UsualPlanOf(seed);
            var lasting = plan.Steps.Where(step => step.Arguments is ["leader", ..] && step.Hold >= TimeSpan.FromSeconds(2));
            return plan.Founding is { HasRegions: true, HasSmallFiles: true }
                && UpgradeOf(plan) == WithWayBack
                && Planner.UsualDurationOf(plan) <= TimeSpan.FromSeconds(135)
                && lasting.Select(step => step.Kind.Name).ToHashSet().IsSupersetOf(["isolate", "hang-disk", "kill"])
                && plan.Rounds[^1].Steps.Intersect(lasting).Any()
                && plan.Steps.Any(step => step.Kind.Uses == "clocks");
        }
    }

    [Theory]
    [InlineData("join", "a plan begins with 'found SEED")]
    [InlineData("found 1 quickly", "a plan begins with 'found SEED")]
    [InlineData("found 1 on-last-release from-files", "a cluster from files begins on this build")]
    [InlineData("found 1\nslip keep typo 1", "no other plan has any")]
    [InlineData("found 1 careless\nslip keep typo 3", "only: slip keep stale 1, ")]
    [InlineData("found 1\nexplode", "there is no step 'explode'")]
    [InlineData("found 1\njoin + kill leader", "'kill leader' needs arguments such as: leader 0.3s")]
    public void A_mistake_in_a_plan_is_named(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<FormatException>(() => Plan.Parse(text)).Message);

    [Fact]
    public async Task A_failing_plan_is_shortened_to_the_steps_that_the_failure_needs()
    {
        var plan = Plan.Parse("""
            found 1
            restart + pause leader 2s
            join + ring 5s
            snapshot
            kill all 2s
            reshard 3 + kill leader 2s
            """);
        static Task<bool> FailsAsync(Plan plan) => Task.FromResult(plan.Steps.Count(step => step.Kind.Name is "join" or "reshard") == 2);
        Assert.Equal("found 1\njoin\nreshard 3", (await Shortener.ShortenAsync(plan, runs: 40, FailsAsync)).ToString());
        Assert.Same(plan, await Shortener.ShortenAsync(plan, runs: 0, FailsAsync));
    }

    private static string UpgradeOf(Plan plan) =>
        string.Join(' ', plan.Steps.Select(step => step.Kind.Name).Where(name => name is "upgrade" or "go-back" or "raise"));
}
