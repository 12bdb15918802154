using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios.Journal;

/// <summary>examples/bank: remembered entities, and a projection in a singleton, on the nodes inside its own instances.</summary>
[Trait("Tier", "3")]
public sealed class JournalScenarios(ITestOutputHelper output) : IDisposable
{
    /// <summary>For a scenario without faults, in which a busy machine must down no instance.</summary>
    private const string Patient = "--Hocon=akka.cluster.failure-detector.acceptable-heartbeat-pause = 30s";

    private readonly Folder _folder = new();
    private readonly List<BankInstance> _all = [];
    private int _downed;

    [Fact]
    public async Task Events_the_projection_and_its_lease_outlast_kills_and_partitions()
    {
        var (partitions, killsForEach) = Scale.Long ? (10, 5) : (1, 1);
        using var network = new Network(3);
        for (int place = 0; place < 3; place++) Add($"bank-{place}", network[place]);
        await StartAllAsync();
        await using var load = new DepositLoad([.. _all]);
        var random = new Random(1);
        for (int fault = 0; fault < partitions * (killsForEach + 1); fault++)
        {
            await ServesAsync(load, _all[0]);
            bool isCut = fault % (killsForEach + 1) == killsForEach;
            var victim = _all.Find(one => (isCut || fault % 2 == 0) && one.HasProjection) ?? _all[random.Next(3)];
            int place = _all.IndexOf(victim);
            output.WriteLine($"{DateTime.UtcNow:T} fault {fault}: {(isCut ? "cut" : "kill")} {place} after {load.Acknowledged} deposits");
            if (isCut)
            {
                var other = _all[(place + 1) % 3];
                network.Cut(random.Next(2) == 0 ? CutKind.Silent : CutKind.Fast, [place], [(place + 1) % 3, (place + 2) % 3]);
                await Poll.UntilAsync("the majority goes on alone", () => other.LacksMembersAsync(2), Poll.Seldom);
                await ServesAsync(load, other);
                network.Heal();
            }

            await RestartAsync(victim);
            await AreMembersAsync();
        }

        await ServesAsync(load, _all[0]);
        await load.DisposeAsync();

        // What is checked comes from the disks, not from the memory of an actor.
        await Task.WhenAll(_all.Select(one => one.KillAsync()));
        await StartAllAsync();
        long[] stored = await load.VerifyAsync(_all[0]);
        await _all[0].HasTotalsAsync(stored);
        await Task.WhenAll(_all.Select(one => one.KillAsync()));
        var runs = _all.SelectMany(one => one.Projections).Order().ToList();
        Assert.True(runs.Count > partitions + 1, "the projection has not moved");
        Assert.All(runs.Zip(runs.Skip(1)), pair => Assert.True(pair.First.To <= pair.Second.From, $"two projections: {pair}"));
        output.WriteLine($"{load.Acknowledged} acknowledged, {stored.Length} stored, {runs.Count} projections, {_downed} other restarts");
    }

    [Fact]
    public async Task No_deposit_is_lost_from_3_to_5_to_2_instances_and_back_and_in_a_rolling_deployment()
    {
        for (int place = 0; place < 5; place++) Add($"bank-{place}", Host.Loopback);
        foreach (var founder in _all[..3]) Start(founder, _all[..3], minimum: founder == _all[2] ? 2 : 3);
        await Task.WhenAll(_all[..3].Select(one => one.IsHealthyAsync()));
        await using var load = new DepositLoad([.. _all]);
        await StepAsync("founded");
        await JoinAsync(3, 4);
        foreach (int place in (int[])[4, 3, 2]) await StopAsync(place);
        int[] returning = Scale.Long ? [2, 3, 4] : [2];
        await JoinAsync(returning);
        foreach (int place in returning[1..].OrderDescending()) await StopAsync(place);
        for (int place = 0; place < (Scale.Long ? 3 : 1); place++)
        {
            await StopAsync(place);
            await JoinAsync(place);
        }

        await load.DisposeAsync();
        await Task.WhenAll(_all[..3].Select(one => one.KillAsync()));
        foreach (var founder in _all[..3]) Start(founder, _all[..3]);
        long[] stored = await load.VerifyAsync(_all[0]);
        await _all[0].HasTotalsAsync(stored);
        output.WriteLine($"{load.Acknowledged} acknowledged, {stored.Length} stored");

        static void Start(BankInstance instance, IEnumerable<BankInstance> seeds, int minimum = 3) =>
            instance.Start([.. seeds], Patient, "--Node:Settings:cluster.election-timeout=3s", $"--Node:MinimumNodes={minimum}");

        async Task JoinAsync(params int[] places)
        {
            foreach (int place in places) Start(_all[place], _all[..3].OrderBy(seed => seed == _all[place]));
            await Task.WhenAll(places.Select(place => _all[place].IsHealthyAsync()));
            await StepAsync($"started {string.Join(", ", places)}");
        }

        async Task StopAsync(int place)
        {
            await _all[place].StopAsync();
            await StepAsync($"stopped {place}");
        }

        async Task StepAsync(string step)
        {
            await load.ProgressesAsync();
            output.WriteLine($"{DateTime.UtcNow:T} {step}: {_all.Count(one => one.Runs)} instances, {load.Acknowledged} deposits");
        }
    }

    [Fact]
    public async Task The_archive_restores_events_to_a_microsecond()
    {
        string url = Path.Combine(_folder.Path, "archive");
        var source = Add("source", Host.Loopback);
        source.Start([source], $"--Node:Settings:cluster.archive.url={url}");
        await source.StatementAsync(0);
        long before = 0, after = 0;
        for (int amount = 1; amount <= 60; amount++)
        {
            if (amount == 30) before = Now();
            await source.DepositAsync(amount % 10, amount);
            if (amount == 30) after = Now();
        }

        foreach (var (time, count) in new[] { (before, 29), (after, 30) })
        {
            var restored = Add($"at-{count}", Host.Loopback);
            string[] restore = ["restore", "--from", url, "--time", $"{time}", "--to", Path.Combine(_folder.Path, $"at-{count}")];
            await ArchiveCommand.SucceedsAsync("the moment is restored", restored.Log, restore);
            restored.Start([restored], "--Node:NodeName=node-1");
            long[] kept = [.. Enumerable.Range(1, count)];
            for (int account = 0; account < 10; account++)
                Assert.Equal(kept.Where(amount => amount % 10 == account), await restored.StatementAsync(account));
            await restored.DepositAsync(0, 1000);
            await restored.HasTotalsAsync([.. kept, 1000]);
            await restored.KillAsync();
        }

        static long Now() => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
    }

    public void Dispose()
    {
        foreach (var instance in _all)
        {
            instance.Dispose();
            output.WriteLine(instance.Log.Tail());
        }

        _folder.Dispose();
    }

    private static async Task ServesAsync(DepositLoad load, BankInstance instance)
    {
        await load.ProgressesAsync();
        int acknowledged = load.Acknowledged;
        await Poll.UntilAsync(
            "the projection follows", async () => (await instance.TotalsAsync()).Deposits >= acknowledged ? null : "it lags", Poll.Seldom);
    }

    private BankInstance Add(string name, Host host)
    {
        _all.Add(new BankInstance(name, host, Path.Combine(_folder.Path, name)));
        return _all[^1];
    }

    private Task StartAllAsync()
    {
        foreach (var instance in _all) instance.Start([.. _all]);
        return AreMembersAsync();
    }

    /// <summary>As the last of its seeds, it never founds a second cluster.</summary>
    private async Task RestartAsync(BankInstance instance)
    {
        await instance.KillAsync();
        instance.Start([.. _all.OrderBy(seed => seed == instance)]);
    }

    /// <summary>An instance ends when Akka.Cluster downs it, as it may on a busy machine. A supervisor would start it again.</summary>
    private Task<TimeSpan> AreMembersAsync() => Poll.UntilAsync("all instances are up", async () =>
    {
        foreach (var ended in _all.Where(instance => !instance.Runs))
        {
            _downed++;
            await RestartAsync(ended);
        }

        return (await Task.WhenAll(_all.Select(instance => instance.LacksMembersAsync(3)))).FirstOrDefault(lack => lack is not null);
    }, Poll.Seldom);
}
