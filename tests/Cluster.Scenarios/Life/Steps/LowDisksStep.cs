using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Checks;
using Cluster.Scenarios.Life.Clients;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>All disks fill at once, as those of equal machines do. Reads go on, and writes are refused at once and for certain.</summary>
internal static class LowDisksStep
{
    private const string Check = "low-disks";

    /// <summary>Below the default of cluster.free-bytes-low.</summary>
    private const long BytesLeft = 100 << 20;

    /// <summary>The nodes measure their disks each second, and each may pass its shards on before it learns of the others.</summary>
    private static readonly TimeSpan Notice = TimeSpan.FromSeconds(10);

    public static async Task RunAsync(World world, Step step)
    {
        var members = world.Fleet.Members;
        using var outage = world.Outages.Impair(members);
        using var emptying = new Undo(() => members.ForEach(node => node.Disk.Empty()));
        foreach (var node in members) node.Disk.Fill(BytesLeft);
        var clock = Stopwatch.StartNew();
        long noticed = Stopwatch.GetTimestamp() + (long)(Notice.TotalSeconds * Stopwatch.Frequency);
        await Task.WhenAll(world.Shops.All.DistinctBy(shop => shop.Kind).Select(async shop =>
        {
            using var timer = new PeriodicTimer(TimeSpan.FromSeconds(2));
            while (clock.Elapsed < step.Hold && await timer.WaitForNextTickAsync()) await ReadAsync(world.Report, shop);
        }));

        // A cluster with small files has no reserve, and goes on writing. The last release's clients repeat a refused write.
        if (world.Fleet.HasSmallFiles) return;
        foreach (var shop in world.Shops.All.Where(shop => shop is { Kind: "sql" or "documents", IsOfLastRelease: false }))
            JudgeWrites(world.Report, shop, noticed);
    }

    private static async Task ReadAsync(Report report, Application shop)
    {
        var reading = DataCheck.CompareAsync(report, Check, shop, () => (Stopwatch.GetTimestamp(), long.MaxValue));
        await reading.WaitAsync(Limited.Pause).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (reading.IsCompleted) await reading;
        else report.Found(Check, $"{shop.Name} could not read for {Limited.Pause.TotalSeconds} s");
        report.Count($"{Check}.reads");
    }

    private static void JudgeWrites(Report report, Application shop, long noticed)
    {
        var ended = shop.Ledger.Entries
            .Where(entry => entry.Application == shop.Name && entry.Begin > noticed && entry.Outcome != Outcome.Begun).ToList();
        report.Count($"{Check}.refusals", ended.Count);
        if (ended.Count == 0) report.Found(Check, $"no write of {shop.Name} was answered");
        if (ended.Find(entry => entry.Outcome != Outcome.Refused || !entry.Message.Contains("disk", StringComparison.Ordinal)) is { } other)
            report.Found(Check, $"a write of {shop.Name} was not refused for the disk: {other.Outcome} {other.Message}");
    }
}
