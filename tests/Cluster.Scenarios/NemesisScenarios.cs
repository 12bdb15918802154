using System.Diagnostics;
using System.Globalization;
using Cluster.Scenarios.Faults;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

/// <summary>
/// Runs all workloads under seeded faults. CLUSTER_NEMESIS_SEED and CLUSTER_NEMESIS_FAULTS (a count) repeat a run. CLUSTER_NEMESIS_NODES
/// and CLUSTER_NEMESIS_KINDS (a sequence of <see cref="FaultKind"/> names) override the seed's choices. CLUSTER_NEMESIS_MINUTES runs
/// further seeds for that long. CLUSTER_NEMESIS_PACE is the delay between a client's commands, in milliseconds.
/// </summary>
[Trait("Tier", "2")]
public class NemesisScenarios(ITestOutputHelper output)
{
    [Fact]
    [Trait("Guarantee", "G1"), Trait("Guarantee", "G3"), Trait("Guarantee", "G5"), Trait("Guarantee", "G30")]
    public async Task Histories_are_linearizable_under_process_network_disk_and_clock_faults()
    {
        double minutes = Number("CLUSTER_NEMESIS_MINUTES", 0);
        int seed = (int)Number("CLUSTER_NEMESIS_SEED", minutes > 0 ? Random.Shared.Next(1_000_000_000) : 0), runs = 0;
        int faults = (int)Number("CLUSTER_NEMESIS_FAULTS", 8);
        FaultKind[]? kinds = Environment.GetEnvironmentVariable("CLUSTER_NEMESIS_KINDS") is { Length: > 0 } names
            ? [.. names.Split(',').Select(Enum.Parse<FaultKind>)]
            : null;
        int? nodes = Number("CLUSTER_NEMESIS_NODES", 0) is > 0 and var count ? (int)count : null;
        var pace = TimeSpan.FromMilliseconds(Number("CLUSTER_NEMESIS_PACE", minutes > 0 ? 50 : 10));
        if (seed == 0)
        {
            FaultKind[] few = [FaultKind.IsolateLeader, FaultKind.HungDisk, FaultKind.KillLeader, FaultKind.ClockLeap];
            var brief = new Nemesis(4, Say) { Nodes = 3, Count = few.Length, LongestHold = TimeSpan.FromSeconds(2), Faults = few };
            await brief.RunAsync(pace);
            Assert.All(
                (string[])["expiry.expired", "scan.keys", "policy.local.acknowledged", "policy.regions-2.acknowledged", "outages"],
                name => Assert.True(brief.Tally[name] > 0, name));
            return;
        }

        var failed = new List<int>();
        var clock = Stopwatch.StartNew();
        var total = new Tally();
        var plans = new Queue<Nemesis>(Number("CLUSTER_NEMESIS_SEED", 0) == 0 ? Directed() : []);
        do
        {
            var plan = plans.Count > 0 ? plans.Dequeue() : new Nemesis(seed++, Say) { Count = faults, Faults = kinds, Nodes = nodes };
            runs++;
            try
            {
                await plan.RunAsync(pace);
                total.Add(plan.Tally);
            }
            catch (Exception failure)
            {
                failed.Add(plan.Seed);
                Say(failure.ToString());
            }
        }
        while (clock.Elapsed.TotalMinutes < minutes);

        Say($"nemesis: {runs} runs, seeds up to {seed - 1}, {clock.Elapsed.TotalHours:F2} h, "
            + $"{failed.Count} failed {string.Join(' ', failed)}");
        Say($"total of the runs that passed: {total}");
        Assert.Empty(failed);
    }

    /// <summary>Cases that seeds may miss. A long run without an explicit seed starts with them.</summary>
    private IEnumerable<Nemesis> Directed() =>
    [
        new(5, Say) { Nodes = 5, Count = 3, Faults = [FaultKind.ShardMajorityInMinority] },
        new(6, Say) { Nodes = 3, Count = 3, Faults = [FaultKind.StopLeader], ShortestHold = TimeSpan.FromSeconds(60) },
        new(7, Say) { Nodes = 3, Count = 4, Faults = [FaultKind.RestartWithWrongClock, FaultKind.TransferWithoutOne] },
    ];

    /// <summary>Also prints immediately, so that a long run can be watched.</summary>
    private void Say(string line)
    {
        output.WriteLine(line);
        if (Environment.GetEnvironmentVariable("CLUSTER_NEMESIS_LOG") is { } file) File.AppendAllText(file, line + "\n");
    }

    private static double Number(string variable, double otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? double.Parse(text, CultureInfo.InvariantCulture) : otherwise;
}
