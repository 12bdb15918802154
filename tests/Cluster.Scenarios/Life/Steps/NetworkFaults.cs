using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Machines;

namespace Cluster.Scenarios.Life.Steps;

/// <summary>Partitions. Applications still reach a node that is cut off from its peers.</summary>
internal static class NetworkFaults
{
    public static async Task IsolateAsync(World world, Step step)
    {
        NodeMachine[] one = [await world.ChooseAsync(step.Arguments[0])];
        using var cut = Cut(world, KindOf(step.Arguments[1]), one);
        await Hold.ForAsync(step.Hold);
    }

    public static async Task HalvesAsync(World world, Step step)
    {
        var members = world.Fleet.Members;
        using var cut = Cut(world, KindOf(step.Arguments[0]), [.. members.OrderBy(_ => world.Random.Next()).Take(members.Count / 2)]);
        await Hold.ForAsync(step.Hold);
    }

    /// <summary>The leader receives nothing from its peers, or they receive nothing from it.</summary>
    public static async Task OneWayAsync(World world, Step step)
    {
        NodeMachine[] leader = [await world.ChooseAsync("leader")];
        using var healing = Begin(world, leader);
        if (step.Arguments[0] == "deaf") world.Site.Network.CutOneWay(OthersThan(world, leader), PlacesOf(leader));
        else world.Site.Network.CutOneWay(PlacesOf(leader), OthersThan(world, leader));
        await Hold.ForAsync(step.Hold);
    }

    /// <summary>Each node hears only its two neighbours. Among three nodes, one link is cut instead.</summary>
    public static async Task RingAsync(World world, Step step)
    {
        NodeMachine[] ring = [.. world.Fleet.Members.OrderBy(_ => world.Random.Next())];
        using var healing = Begin(world, ring.Length > 3 ? ring : ring[..1]);
        if (ring.Length <= 3) world.Site.Network.Cut(CutKind.Silent, [ring[0].Place], [ring[1].Place]);
        foreach (var (at, node) in ring.Length > 3 ? ring.Index() : [])
        {
            NodeMachine[] heard = [node, ring[(at + 1) % ring.Length], ring[(at + ring.Length - 1) % ring.Length]];
            world.Site.Network.CutOneWay(OthersThan(world, heard), [node.Place]);
        }

        await Hold.ForAsync(step.Hold);
    }

    /// <summary>Cuts off two voters of a shard. It must go on among them, although Akka.Cluster may remove them.</summary>
    public static async Task CutOffQuorumAsync(World world, Step step)
    {
        var topology = await world.Fleet.TopologyAsync();
        var shard = world.Random.GetItems([.. topology.Shards.Where(row => row.FirstSlot is not null)], 1)[0];
        NodeMachine[] two = [.. world.Fleet.Members.Where(node => shard.Voters.Take(2).Contains(node.Name))];
        var witness = world.Fleet.Members.Except(two).First();
        using var cut = Cut(world, KindOf(step.Arguments[0]), two);
        if (world.Fleet.Members.Count == 5)
        {
            await Poll.UntilAsync("the two are down for the Akka cluster", async () => (await world.Administrator.TopologyAsync(witness))
                .Nodes.Where(row => two.Any(node => node.Name == row.Name) && row.Status != "down")
                .Select(row => $"{row.Name} is {row.Status}").FirstOrDefault(), Poll.Seldom);
        }

        string key = Enumerable.Range(0, int.MaxValue).Select(number => $"quorum:{number}")
            .First(name => Keys.HashSlotOf(name) == shard.FirstSlot);
        await Poll.UntilAsync($"shard {shard.Shard} goes on among the two", async () =>
            await world.Administrator.CallAsync(two[0], "SET", key, "1") is { IsOk: false } refusal ? refusal.ToString() : null,
            Poll.Seldom);
        await Hold.ForAsync(step.Hold);
    }

    /// <summary>The applications' machine loses its network. With resets, only the sender learns that a connection is gone.</summary>
    public static async Task CutClientsAsync(World world, Step step)
    {
        using var excuse = world.Outages.ExcuseAll();
        using var healing = new Undo(world.Site.Network.Heal);
        int[] peers = [world.Site.Balancer.Place, .. PlacesOf(world.Site.Servers)];
        world.Site.Network.Cut(KindOf(step.Arguments[0]), [world.Site.Applications.Place], peers);
        await Hold.ForAsync(step.Hold);
    }

    private static CutKind KindOf(string word) => word == "silently" ? CutKind.Silent : CutKind.Fast;

    private static int[] PlacesOf(IEnumerable<NodeMachine> nodes) => [.. nodes.Select(node => node.Place)];

    /// <summary>With the machines that may join during the partition.</summary>
    private static int[] OthersThan(World world, NodeMachine[] nodes) => PlacesOf(world.Site.Servers.Except(nodes));

    private static Undo Cut(World world, CutKind kind, NodeMachine[] few)
    {
        var healing = Begin(world, few);
        world.Site.Network.Cut(kind, PlacesOf(few), OthersThan(world, few));
        return healing;
    }

    private static Undo Begin(World world, NodeMachine[] impaired)
    {
        world.Report.Say($"the partition takes {string.Join(", ", impaired.Select(node => node.Name))}");
        var outage = world.Outages.Impair(impaired);
        return new Undo(() =>
        {
            world.Site.Network.Heal();
            outage.Dispose();
        });
    }
}
