using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Health;

/// <summary>Nodes whose disks are whole do not find each other. No remedy may give up a node.</summary>
[Trait("Tier", "3")]
public sealed class UnreachableScenarios
{
    [Theory, InlineData("127.0.0.1", "is closed"), InlineData("nowhere.invalid", "the name nowhere.invalid does not resolve")]
    public async Task A_joiner_that_cannot_be_reached_and_its_seed_node_both_name_its_address(string host, string cause)
    {
        using var cluster = new GrowingCluster(2, "cluster.allow-insecure=on");
        var (member, joiner, closed) = (cluster.All[0], cluster.All[1], Ports.Take());
        member.Variables["RES_OPTIONS"] = "attempts:0"; // It asks no name server.
        await member.StartAsync();
        joiner.OwnDefinitions.AddRange(
            $"akka.remote.dot-netty.tcp.public-hostname={host}", $"akka.remote.dot-netty.tcp.public-port={closed}");
        joiner.Start();

        await Poll.UntilAsync("the member names the cause", () => member.Log.Find(0, $"cannot reach it at {host}:{closed}") is [var line]
            && line.Contains(cause, StringComparison.Ordinal));
        await Poll.UntilAsync("the joiner names its address", () => joiner.Log.Find(0, $"reach this node at {host}:{closed}") is not []);
        var alarm = await joiner.AlarmAsync("not-ready", "reach each other");
        Assert.Contains($"{host}:{closed}", alarm.Text);
        Assert.DoesNotContain("unsafe-recover", alarm.Remedy);
    }

    [Fact]
    public async Task Nodes_that_all_have_new_addresses_find_each_other_by_the_seed_node_of_the_remedy()
    {
        using var cluster = new ThreeNodes();
        var nodes = await cluster.StartHealthyAsync();
        foreach (var node in nodes) await node.KillAsync();
        foreach (var node in nodes) node.OwnDefinitions.Add($"akka.remote.dot-netty.tcp.port={Ports.Take()}");
        nodes[0].Start();

        var alarm = await nodes[0].AlarmAsync("no-leader", "node-1 has a new address");
        Assert.DoesNotContain("unsafe-recover", await nodes[0].RunAsync("status", exitCode: 1));
        foreach (var node in nodes[1..]) node.OwnDefinitions.Add(Regex.Match(alarm.Remedy, "`-D '(.+)'`").Groups[1].Value);
        await Task.WhenAll(nodes[1].StartAsync(), nodes[2].StartAsync());
        await nodes[0].IsHealthyAsync();
    }
}
