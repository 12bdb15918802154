using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Careless;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Machines;
using Cluster.Scenarios.Life.Plans;
using Cluster.Scenarios.Life.Steps;
using Cluster.Scenarios.Releases;

namespace Cluster.Scenarios.Life;

/// <summary>
/// Lives through a plan on the set-up that the manual recommends (docs/life-run.md). A check that finds something lets the life go on.
/// A step or a wait that fails ends it, because the cluster's state is then unknown.
/// </summary>
internal sealed class LifeRun(Plan plan, World world) : IAsyncDisposable
{
    /// <summary>The time in which a node notices a circumstance, and by which an operation has usually begun its work.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(2);

    private readonly HistoryCheck _histories = new(world);
    private readonly DataCheck _data = new(world);
    private readonly SteeringCheck _steering = new(world);
    private readonly ResourceCheck _resources = new(world);
    private readonly CancellationTokenSource _ending = new();
    private Task _watching = Task.CompletedTask;

    public static async Task<Report> RunAsync(Plan plan, Action<string> print)
    {
        var report = new Report(print) { IsOnLastRelease = plan.Founding.IsOnLastRelease };
        using var site = new Site(fakesClocks: plan.Steps.Any(step => step.Kind.Uses == "clocks"), hasStore: plan.Founding.IsCareless);
        using var desk = new Desk(site);
        using var administrator = new Administrator(site);
        var outages = new Outages();
        if (plan.Founding.IsOnLastRelease) site.Build.SwitchTo(PastRelease.Program);
        var fleet = new Fleet(site, administrator, outages, plan.Founding, site.Build.Program);
        using var shops = new Shops(site, fleet, isLight: plan.Founding.IsCareless);
        using var mirrors = new Mirrors(site, fleet);
        var world = new World(site, administrator, fleet, outages, shops, mirrors, report)
        {
            Random = new Random(plan.Founding.Seed),
            Restorable = new RestorableTimes(),
            Desk = desk,
        };
        await using var life = new LifeRun(plan, world);
        try
        {
            await (plan.Founding.IsCareless ? life.LiveCarelesslyAsync() : life.LiveAsync());
        }
        catch (Exception failure)
        {
            report.Found(Report.EndsTheLife, $"{failure.Message} ({failure.GetType().Name})");
            print(failure.StackTrace ?? "");
        }

        report.Say($"{report.Tally}");
        if (report.Unexpected.Count > 0) report.Say($"the logs and the data are in {site.KeepFiles()}");
        return report;
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();

        // The life has reported a failure of the watch, or has ended for another.
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _histories.DisposeAsync();
        _ending.Dispose();
    }

    /// <summary>The same step makes the same choices in a shortened plan.</summary>
    private static Random RandomOf(int seed, Step step, int repetition) =>
        new(step.ToString().Aggregate(seed + repetition, (hash, letter) => unchecked((hash * 31) + letter)));

    private async Task LiveAsync()
    {
        await world.Fleet.FoundAsync();
        await VerdictCheck.SettleAsync(world);
        await Task.WhenAll(world.Shops.StartAsync(), world.Mirrors.StartOverAsync());
        await _histories.StartAsync(plan.Founding.Seed);
        world.Restorable.From = DateTime.UtcNow;
        _watching = VerdictCheck.WatchAsync(world, _ending.Token);
        var clients = new ClientCheck(world);
        await CheckAsync(clients);
        foreach (var (number, round) in plan.Rounds.Index())
        {
            var steps = PipelineCheck.WhileAsync(world, round, () => PlayAsync(round, earlier: plan.Rounds[..number]));
            await (round.IsPlanned ? PlannedCheck.WhileAsync(world, steps) : steps);
            await CheckAsync(clients);
        }

        world.Report.BeginPhase("the end");
        await _ending.CancelAsync();
        await _watching;
        await _histories.FinishAsync();
        await _data.FinishAsync();
        foreach (var check in world.ImportChecks) await check();
        await RestoreStep.RunAsync(world, Step.Parse("restore recent"));
    }

    /// <summary>Each slip checks its own commands. The histories and feeds are left out, because they take most of a life's time.</summary>
    private async Task LiveCarelesslyAsync()
    {
        await world.Fleet.FoundAsync();
        await VerdictCheck.SettleAsync(world);
        await world.Shops.StartAsync();
        await CarelessOperator.BeginAsync(world);
        var clients = new ClientCheck(world);
        foreach (var (number, round) in plan.Rounds.Index())
        {
            await PlayAsync(round, earlier: plan.Rounds[..number]);
            await VerdictCheck.SettleAsync(world);
            await clients.RunAsync();
            await world.Shops.DeployAsync();
            await _data.CompareStoresAsync();
        }

        world.Report.BeginPhase("the end");
        await AccessCheck.RunAsync(world);
        await RestoreStep.RunAsync(world, Step.Parse("restore recent"));
    }

    private Task PlayAsync(Round round, Round[] earlier)
    {
        world.Report.BeginRound(round.ToString());
        foreach (var node in world.Site.Servers) node.Machine.Log.Note($"round: {round}");
        var history = round.Steps.All(step => step.Kind.IsFault) ? _histories.History : null;
        var begin = round.Steps.Any(step => step.Kind.ComesFirst) ? HeadStart : TimeSpan.Zero;
        return Task.WhenAll(round.Steps.Select((step, at) => Task.Run(async () =>
        {
            int repetition = earlier.SelectMany(other => other.Steps).Count(other => other.ToString() == step.ToString());
            var random = RandomOf(plan.Founding.Seed, step, repetition);
            var delay = at == 0 ? TimeSpan.Zero : HeadStart * (0.25 + (2 * random.NextDouble()));
            if (!step.Kind.ComesFirst) await Hold.ForAsync(begin + delay);
            world.Report.Count($"step.{step.Kind.Name}");
            await step.Kind.RunAsync(world with { Random = random, History = history }, step);
        })));
    }

    private async Task CheckAsync(ClientCheck clients)
    {
        world.Report.Say("the steps have ended");
        await VerdictCheck.SettleAsync(world);
        world.Report.Say($"healthy with {string.Join(", ", world.Fleet.Members.Select(node => node.Name))}");
        await clients.RunAsync();
        if (world.Mirrors.Ended is { } ended) world.Report.Found("feed", $"a verb has ended by itself: {ended}");
        await world.Mirrors.DeployAsync();
        await world.Shops.DeployAsync();
        await Task.WhenAll(_data.RunAsync(), _histories.RunAsync(), _steering.RunAsync(), AccessCheck.RunAsync(world));
        await _resources.RunAsync();
    }
}
