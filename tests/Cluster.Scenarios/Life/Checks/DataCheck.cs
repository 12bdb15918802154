using System.Diagnostics;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Steps;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>Each store equals its ledger. What follows a store gets each entry, and applies none twice.</summary>
internal sealed class DataCheck(World world)
{
    /// <summary>The time for which a feed or a projection may be behind in a settled cluster.</summary>
    private static readonly TimeSpan Lag = TimeSpan.FromSeconds(30);

    /// <summary>The entries whose loss at the consumer is allowed or has been reported.</summary>
    private readonly HashSet<string> _unconsumed = [];

    /// <summary>Reads a store through that application.</summary>
    /// <param name="bounds">Asked before each read, for the timestamps between which the state lies.</param>
    public static async Task CompareAsync(Report report, string check, Application reader, Func<(long From, long To)> bounds)
    {
        try
        {
            await Poll.UntilAsync($"{reader.Name} reads its orders", async () =>
            {
                var (from, to) = bounds();
                string[] stored = await reader.AskAsync("orders");
                var (lost, wrong) = reader.Ledger.Compare(stored, from, to);
                if ((lost ?? wrong) is { } difference) report.Found(check, $"{reader.Name}: {difference}");
                report.Count($"compared.{check}", stored.Length);
                return null;
            }, Poll.Seldom);
        }
        catch (InvalidDataException contradiction)
        {
            report.Found(check, $"{reader.Name}: {contradiction.Message}");
        }
    }

    public Task RunAsync() => Task.WhenAll(
    [
        CompareStoresAsync(),
        FollowsAsync("the projection", world.Shops["journal"].Ledger, () => world.Shops["journal"].AskAsync("projection")),
        FollowsAsync("the export", world.Shops["redis"].Ledger, world.Mirrors.ReadTargetAsync),
        ConsumerFollowsAsync(),
        SubscriptionsFollowAsync(),
    ]);

    public Task CompareStoresAsync() => Task.WhenAll(
        world.Shops.All.Select(shop => CompareAsync(world.Report, "data", shop, () => (Stopwatch.GetTimestamp(), long.MaxValue))));

    /// <summary>Ends the applications. Nothing is stored that they did not write, and the export's target has all keys.</summary>
    public async Task FinishAsync()
    {
        var shops = world.Shops.All.DistinctBy(shop => shop.Kind).ToArray();
        string[][] stored = await Task.WhenAll(shops.Select(shop => shop.AskAsync("orders")));
        world.Shops.Dispose();
        foreach (var (shop, orders) in shops.Zip(stored))
        {
            if (shop.Ledger.DescribeStrangers(orders) is { } strangers) world.Report.Found("data", $"{shop.Name}: {strangers}");
            foreach (var outcome in shop.Ledger.Entries.CountBy(entry => entry.Outcome))
                world.Report.Count($"{shop.Kind}.{outcome.Key.ToString().ToLowerInvariant()}", outcome.Value);
        }

        if (await world.Mirrors.FinishExportAsync() is { Code: not 0 } failed)
            world.Report.Found("feed", $"export --finish: {failed.Text}");
        else
            await CompareTargetAsync();
    }

    private static async Task<Dictionary<string, string>> LastingKeysAsync(RespClient server)
    {
        Dictionary<string, string> values = [];
        string cursor = "0";
        do
        {
            var page = (await server.AnswerAsync("SCAN", cursor, "COUNT", "1000")).Items!;
            cursor = page[0].Text;
            string[] keys = [.. page[1].Items!.Select(key => key.Text)];
            await server.SendAsync(keys.SelectMany(key => (string[][])[["TTL", key], ["GET", key], ["LRANGE", key, "0", "-1"]]));
            foreach (var (key, replies) in keys.Zip((await server.ReceiveAsync(3 * keys.Length)).Chunk(3)))
                if (replies[0].Text == "-1") values[key] = replies[replies[1].Kind == ReplyKind.Error ? 2 : 1].ToString();
        }
        while (cursor != "0");
        return values;
    }

    private async Task CompareTargetAsync()
    {
        using var cluster = await world.Administrator.ConnectAsync(world.Fleet.Any());
        using var target = world.Mirrors.ConnectToTarget();
        var expected = await LastingKeysAsync(cluster);
        var found = await LastingKeysAsync(target);
        string[] differing = [.. expected.Except(found).Concat(found.Except(expected)).Select(pair => pair.Key).Distinct()];
        if (differing is not [])
            world.Report.Found("feed", $"{differing.Length} keys differ at the export's target, such as {differing[0]}");
        world.Report.Count("compared.exported-keys", expected.Count);
    }

    private async Task FollowsAsync(string name, Ledger ledger, Func<Task<string[]>> read)
    {
        long now = Stopwatch.GetTimestamp();
        string? wrong = null;
        string? lost = await Limited.WaitAsync(Lag, async () =>
        {
            (string? missing, wrong) = ledger.Compare(await read(), now, long.MaxValue);
            return missing;
        });
        if ((wrong ?? lost) is { } difference) world.Report.Found("feed", $"{name}: {difference}");
    }

    private async Task SubscriptionsFollowAsync()
    {
        if (!await UpgradeSteps.IsRaisedAsync(world)) return;
        var instances = Array.FindAll(world.Shops.All, shop => shop.Kind == Shops.Views);
        await Task.WhenAll(
            FollowsAsync("the subscription into documents", instances[0].Ledger, () => instances[0].AskAsync("view")),
            FollowsAsync("the subscription into keys", instances[0].Ledger, () => instances[0].AskAsync("cache")));
        foreach (var instance in instances)
        {
            string? troubles = await Limited.WaitAsync(
                Lag, async () => await instance.AskAsync("troubles") is [_, ..] words ? string.Join(' ', words) : null);
            if (troubles is not null) world.Report.Found("feed", $"{instance.Name}: {troubles}");
        }

        world.Report.Count("compared.subscriptions");
    }

    /// <summary>It may get a change twice. Changes come in order, so one is lost if a later one of its lane has arrived.</summary>
    private async Task ConsumerFollowsAsync()
    {
        var acknowledged = Array.FindAll(world.Shops["redis"].Ledger.Entries, entry => entry.Outcome == Outcome.Acknowledged);
        string newest = acknowledged.MaxBy(entry => entry.Begin)!.Name;
        string? behind = await Limited.WaitAsync(Lag, () => Task.FromResult(world.Mirrors.Consumed.Contains(newest) ? null : newest));
        if (behind is not null)
        {
            world.Report.Found("feed", $"the consumer of `cluster changes` is behind for {Lag.TotalSeconds} s");
            return;
        }

        long before = acknowledged.Max(entry => entry.Begin);
        var consumed = world.Mirrors.Consumed.ToHashSet();
        var missing = Array.FindAll(
            acknowledged, entry => entry.End < before && !consumed.Contains(entry.Name) && _unconsumed.Add(entry.Name));
        if (Array.FindAll(missing, entry => !MayHaveBeenInThePipe(entry)) is [var first, ..] lost)
            world.Report.Found("feed", $"the consumer of `cluster changes` never got {lost.Length} entries, such as {first.Name}");
    }

    private bool MayHaveBeenInThePipe(LedgerEntry entry) =>
        world.Mirrors.ConsumerDeaths.Any(death => entry.Begin < death && Stopwatch.GetElapsedTime(entry.End, death) < Lag);
}
