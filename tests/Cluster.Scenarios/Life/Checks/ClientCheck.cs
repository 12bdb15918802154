using System.Diagnostics;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Life.Clients;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>What the applications have gone through since the last check: their pauses, and their errors.</summary>
internal sealed class ClientCheck(World world)
{
    /// <summary>The library gives a silent connection up at the first timeout after four of them, of 5 s each (docs/limits.md).</summary>
    private static readonly TimeSpan PauseByDefault = TimeSpan.FromSeconds(30);

    private long _checkedUntil = Stopwatch.GetTimestamp();

    public async Task RunAsync()
    {
        long settled = Stopwatch.GetTimestamp();
        await Task.WhenAll(world.Shops.All.Select(shop => shop.WorksAsync()));
        await Limited.WaitAsync(Limited.Pause, () => Task.FromResult(world.Shops.All.Any(shop => IsStuck(shop, settled)) ? "stuck" : null));
        long now = Stopwatch.GetTimestamp();
        foreach (var shop in world.Shops.All)
        {
            var entries = Array.FindAll(shop.Ledger.Entries, entry => entry.Application == shop.Name);
            JudgePauses(shop, entries, now);
            JudgeErrors(shop, Array.FindAll(entries, entry => entry.End > _checkedUntil && entry.End <= now));
        }

        // Somebody would restart it by now, and the other checks need it.
        foreach (var shop in world.Shops.All.Where(shop => IsStuck(shop, settled)))
        {
            shop.Restart();
            await shop.WorksAsync();
        }

        _checkedUntil = now;
    }

    private static bool IsStuck(Application shop, long since) => shop.Lanes.Except(
        shop.Ledger.Entries.Where(entry => entry.Outcome == Outcome.Acknowledged && entry.Begin > since).Select(entry => entry.Lane)).Any();

    private static string KindOfError(LedgerEntry entry) =>
        Regex.Replace(entry.Message[..Math.Min(entry.Message.Length, 110)], @"\d+", "N");

    /// <summary>A pause is the time from a lane's first call, or from one of its acknowledgements, to the next.</summary>
    private void JudgePauses(Application shop, LedgerEntry[] entries, long now)
    {
        var pauses =
            from lane in entries.GroupBy(entry => entry.Lane)
            let acknowledged = lane.Where(entry => entry.Outcome == Outcome.Acknowledged).Select(entry => entry.End).Order()
            let last = shop.Lanes.Contains(lane.Key) ? now : lane.Max(entry => entry.Outcome == Outcome.Begun ? entry.Begin : entry.End)
            let times = acknowledged.Prepend(lane.Min(entry => entry.Begin)).Append(last).ToArray()
            from gap in times.Zip(times.Skip(1))
            where gap.Second > _checkedUntil && gap.First < gap.Second
            select (Lane: lane, From: gap.First, To: gap.Second,
                Length: world.Outages.LongestOwed(shop.Name, Math.Max(gap.First, _checkedUntil), gap.Second));
        var longest = pauses.DefaultIfEmpty().MaxBy(pause => pause.Length);
        world.Report.Raise($"longest-pause-ms.{shop.Name}", (long)longest.Length.TotalMilliseconds);
        var commits = new Commits(shop.Ledger.Entries);
        var gaps = commits.GapsBetween(Math.Max(longest.From, _checkedUntil), Math.Max(longest.To, _checkedUntil));
        var stall = gaps.Max(gap => world.Outages.LongestOwed(shop.Name, gap.From, gap.To));
        world.Report.Raise($"longest-stall-ms.{shop.Name}", (long)stall.TotalMilliseconds);
        if (longest.Length <= Limited.Pause) return;
        string errors = string.Join("; ", longest.Lane
            .Where(entry => entry.End > longest.From && entry.Begin < longest.To && entry.Message != "")
            .CountBy(KindOfError)
            .OrderByDescending(error => error.Value).Take(2).Select(error => $"{error.Value} times {error.Key}"));
        bool metSilentNode = shop.Name == Shops.ByDefault && errors.Contains("RedisTimeoutException", StringComparison.Ordinal);
        if (metSilentNode && longest.Length <= PauseByDefault) return;
        string cause = commits.Explain(longest.From, longest.To);
        double seconds = longest.Length.TotalSeconds;
        world.Report.Found("pause", $"{shop.Name} paused for {seconds:F0} s while a majority served: {cause}; {errors}");
    }

    private void JudgeErrors(Application shop, LedgerEntry[] entries)
    {
        foreach (var wrong in entries.Where(entry => entry.Outcome == Outcome.Wrong).DistinctBy(KindOfError))
        {
            if (WasAnnounced(wrong.Message)) continue;
            world.Report.Found("errors", $"{shop.Name} got an error that nothing had announced: {wrong.Message}");
        }
    }

    /// <summary>A verb has named the error's code to the operator, who went on.</summary>
    private bool WasAnnounced(string error) =>
        Regex.Match(error, @"\b[A-Z]{5,}\b") is { Success: true } code && world.Fleet.HasPrinted(code.Value);
}
