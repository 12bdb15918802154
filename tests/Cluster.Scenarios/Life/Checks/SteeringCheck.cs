using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Cluster.Scenarios.Life.Clients;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Checks;

/// <summary>In a settled cluster each key event comes once, and the Sentinels name the leader of hash slot 0.</summary>
internal sealed class SteeringCheck(World world)
{
    /// <summary>What was wrong at the last check. Finding the same again does not cost another wait.</summary>
    private readonly ConcurrentDictionary<string, string?> _wrong = [];

    public Task RunAsync() => Task.WhenAll(
        world.Shops.All.Where(shop => shop.Kind == "redis").Select(EventsAsync).Append(SentinelsAsync()));

    private async Task<string?> WaitAsync(string subject, Func<Task<string?>> missing)
    {
        string? wrong = await Limited.WaitAsync(TimeSpan.Zero, missing);
        if (wrong is not null && !(_wrong.TryGetValue(subject, out string? before) && before == wrong))
            wrong = await Limited.WaitAsync(Limited.Pause, missing);
        _wrong[subject] = wrong;
        return wrong;
    }

    private async Task EventsAsync(Application shop)
    {
        string? wrong = await WaitAsync(shop.Instance, async () =>
        {
            string[] counts = await shop.AskAsync("events");
            return counts.All(count => count == "1") ? null : $"came {string.Join(", ", counts)} times";
        });
        world.Report.Count("tried.key-events");
        if (wrong is null) return;
        var leaders = (await world.Fleet.TopologyAsync()).Shards.Select(shard => shard.Leader).Distinct();
        string unnamed = string.Join(", ", leaders.Except(shop.Hosts).DefaultIfEmpty("none"));
        string primaries = string.Join(", ", await shop.AskAsync("primaries"));
        string subscribed = string.Join(", ", await SubscribedAtAsync(shop));
        world.Report.Found("key-events", $"{shop.Name}: the events of five keys {wrong}; its primaries: {primaries}; "
            + $"subscribed at: {subscribed}; leaders that it does not name: {unnamed}");
    }

    private async Task<List<string>> SubscribedAtAsync(Application shop)
    {
        var origin = shop.Hosts is [Site.BalancerName] ? world.Site.Balancer : world.Site.Applications;
        List<string> nodes = [];
        foreach (var node in world.Fleet.Members)
        {
            string clients = (await world.Administrator.CallAsync(node, "CLIENT", "LIST")).Text;
            if (Regex.IsMatch(clients, $@" addr={Regex.Escape(origin.Address)}:.* psub=[1-9]")) nodes.Add(node.Name);
        }

        return nodes;
    }

    private async Task SentinelsAsync()
    {
        string? wrong = await WaitAsync("sentinels", async () =>
        {
            var shards = (await world.Fleet.TopologyAsync()).Shards;
            string? leader = shards.First(shard => shard.FirstSlot == 0).Leader;
            foreach (var node in world.Fleet.Members)
            {
                using var sentinel = await world.Administrator.DialAsync(node, Administrator.SentinelPort);
                var master = await sentinel.CallAsync("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster");
                if (master.Items?[0].Text == leader) continue;
                var led = shards.Where(shard => shard.Leader == master.Items?[0].Text)
                    .Select(shard => $"{shard.Life ?? "serving"} shard {shard.Shard}");
                return $"{leader} leads hash slot 0, and {node.Name} names {master}, which leads: {string.Join(", ", led)}";
            }

            return null;
        });
        if (wrong is not null) world.Report.Found("sentinel", wrong);
    }
}
