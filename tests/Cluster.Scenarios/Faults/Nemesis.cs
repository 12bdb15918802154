using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Workloads;

namespace Cluster.Scenarios.Faults;

/// <summary>
/// Runs a cluster under faults. The seed determines the node count, the faults, their overlap and their duration. After each fault, the
/// cluster must recover and serve within the harness's timeout. At the end, all nodes must be members and every history is checked.
/// </summary>
internal sealed class Nemesis(int seed, Action<string> say)
{
    private static readonly FaultKind[] All = Enum.GetValues<FaultKind>();

    /// <summary>The time within which a signal usually takes effect.</summary>
    private static readonly TimeSpan SignalDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>The faults of a directed run; null lets the seed choose.</summary>
    public FaultKind[]? Faults { get; init; }

    public int? Nodes { get; init; }

    public int Count { get; init; } = 8;

    /// <summary>Even seeds use the lease.</summary>
    private string Reads => seed % 2 == 0 ? "lease" : "quorum";

    /// <summary>The maximum duration of one fault.</summary>
    public TimeSpan LongestHold { get; init; } = TimeSpan.FromSeconds(10);

    public TimeSpan ShortestHold { get; init; } = TimeSpan.FromSeconds(0.2);

    public int Seed => seed;

    /// <summary>What was done and checked.</summary>
    public Tally Tally { get; } = new();

    /// <param name="pace">The delay between a client's commands.</param>
    public async Task RunAsync(TimeSpan pace)
    {
        using var folder = new Folder();
        var random = new Random(seed);
        int nodes = Nodes ?? (random.Next(3) == 0 ? 5 : 3);
        // With small limits, the disk fills up first, and files are sealed and merged during a run.
        using var cluster = new FaultyCluster(
            nodes, "cluster.free-bytes-low=0", "cluster.free-bytes-high=0", "cluster.segment-bytes=1MiB", "cluster.merge.min-bytes=1MiB",
            $"cluster.reads={Reads}");
        WallClock[] clocks = [.. cluster.All.Select(node => new WallClock(node, folder.Path))];
        var observer = new ClusterObserver(cluster);
        try
        {
            await cluster.StartAsync();
            await cluster.IsWholeAsync();
            await observer.SampleAsync();
            await using var load = await MixedLoad.StartAsync(cluster, $"s{seed}", seed, pace, observer.History);
            await load.MoreAsync(200);
            var clock = Stopwatch.StartNew();
            for (int i = 0; i < Count; i++)
            {
                await FaultsAsync(cluster, clocks, observer, random, i, clock);
                await load.MoreAsync(100);
                await observer.SampleAsync();
            }

            var members = await cluster.AreMembersAsync();
            say($"seed {seed}: all are members again {members.TotalSeconds:F1} s later");
            await load.StopAsync();
            await cluster.IsWholeUnderLoadAsync();
            await observer.SampleAsync();
            Tally.Add("seconds", (long)clock.Elapsed.TotalSeconds);
            Tally.Add("outages", observer.History.Outages.Count);
            await load.JudgeAsync(cluster.All[random.Next(nodes)], Tally);
            say($"seed {seed}: {nodes} nodes, reads = {Reads}: {Tally}");
        }
        catch (Exception failure)
        {
            say($"seed {seed} FAILED; data and logs are in {cluster.Keep()}: {failure.Message}");
            throw;
        }
    }

    private async Task FaultsAsync(
        FaultyCluster cluster, WallClock[] clocks, ClusterObserver observer, Random random, int number, Stopwatch clock)
    {
        int atOnce = random.Next(3) == 0 ? 2 : 1;
        for (int i = 0; i < atOnce; i++)
        {
            var kind = Faults is { } given ? given[(number + i) % given.Length] : All[random.Next(All.Length)];
            if (i > 0 && (kind == FaultKind.AllClocksLeap || clocks.All(wall => wall.IsWrong))) break;
            Tally.Add($"fault.{kind}");
            string what = $"{clock.Elapsed.TotalSeconds,6:F1} s: {await new Fault(cluster, clocks, random, kind).BeginAsync(observer)}";
            say($"seed {seed}: {what}");
            foreach (var node in cluster.All) node.Log.Note(what);
            await Hold.ForAsync(SignalDelay);
            observer.BeginOutages();
            await Hold.ForAsync(ShortestHold + (LongestHold * random.NextDouble() * random.NextDouble()));
        }

        observer.EndOutages();
        var wrong = Array.FindAll(clocks, wall => wall.IsWrong);
        foreach (var wall in wrong) wall.Set(0);
        await cluster.EndFaultsAsync();
        if (wrong.Length > 0) await Hold.ForAsync(WallClock.Settling);
        var whole = await cluster.IsWholeUnderLoadAsync();
        say($"seed {seed}: {clock.Elapsed.TotalSeconds,6:F1} s: whole {whole.TotalSeconds:F1} s after the last process was ready");

        // The effects of a wrong clock only show once that node leads.
        if (wrong is [{ Node: var corrected }]) say($"seed {seed}: to {corrected.Name}: {await Fault.TransferAsync([corrected])}");
    }
}
