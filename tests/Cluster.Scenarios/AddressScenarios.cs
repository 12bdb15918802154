using Cluster.Scenarios.Harness;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Scenarios;

[Trait("Tier", "3")]
public sealed class AddressScenarios(ITestOutputHelper output) : IDisposable
{
    private readonly Folder _folder = new();
    private readonly List<Member> _started = [];

    [Fact]
    public async Task Sole_founders_join_their_seed_node_and_serve_again_after_all_have_moved()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        await RunAsync("first start", ports, folders: [0, 1, 2], counter: 1);
        ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        await RunAsync("new ports", ports, folders: [0, 1, 2], counter: 2);
        await RunAsync("exchanged ports and names", ports, folders: [1, 2, 0], counter: 3);
    }

    [Fact]
    public async Task A_node_whose_old_address_still_reaches_it_serves_under_its_new_one()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        await RunAsync("first start", ports, folders: [0, 1, 2], counter: 1);
        await RunAsync("host name", ports, folders: [0, 1, 2], counter: 2, lastHost: "localhost");
    }

    public void Dispose()
    {
        foreach (var node in _started)
        {
            output.WriteLine(node.Log.Tail());
            node.Dispose();
        }

        _folder.Dispose();
    }

    private async Task RunAsync(string what, int[] ports, int[] folders, int counter, string lastHost = "127.0.0.1")
    {
        string[] settings = [$"akka.cluster.seed-nodes=[\"akka.tcp://cluster@127.0.0.1:{ports[0]}\"]", "cluster.bootstrap-expect=1"];
        string[] hosts = ["127.0.0.1", "127.0.0.1", lastHost];
        Member[] nodes =
        [
            .. ports.Select((port, i) => new Member(
                $"node-{i}", Path.Combine(_folder.Path, $"{folders[i]}"), port,
                [.. settings, $"akka.remote.dot-netty.tcp.hostname={hosts[i]}"])),
        ];
        _started.AddRange(nodes);
        await Task.WhenAll(nodes.Select(node => node.StartAsync()));
        var wanted = nodes.Select((node, i) => (node.Name, $"akka.tcp://cluster@{hosts[i]}:{node.RemotingPort}")).ToHashSet();
        foreach (var witness in nodes)
        {
            await Poll.UntilAsync($"{what}: {witness.Name} knows all nodes, and all vote", async () =>
            {
                var topology = await witness.TopologyAsync();
                bool isWhole = wanted.SetEquals(topology.Nodes.Select(node => (node.Name, node.Remote)))
                    && topology.Placement is { Moving: 0, Leaderless: 0 } && topology.Shards.All(shard => shard.Replicas.Length == 3);
                return isWhole ? topology.NotCaughtUp() : string.Join(", ", topology.Nodes.AsEnumerable());
            }, Poll.Seldom);
        }

        using var client = nodes[2].Connect();
        if (counter > 1) Assert.Equal($"{counter - 1}", (await client.AnswerAsync("GET", "counter")).Text);
        Assert.True((await client.AnswerAsync("SET", "counter", $"{counter}")).IsOk);

        await Task.WhenAll(nodes.Select(node => node.KillAsync()));
        Assert.All(nodes, node => Assert.Empty(node.Log.Find(0, "non-local recipient")));
    }
}
