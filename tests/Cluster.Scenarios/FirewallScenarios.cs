using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios;

public sealed class FirewallScenarios
{
    [Fact, Trait("Tier", "2"), Trait("Platform", "Linux")]
    public async Task The_portable_form_serves_on_a_machine_that_drops_all_UDP()
    {
        using var network = new Network(hosts: 1);
        Shell.Run("ip", "netns", "exec", network[0].Namespace!, "iptables", "-w", "-A", "INPUT", "-p", "udp", "-j", "DROP");
        using var folder = new Folder();
        using var node = new Member(network[0], "only", folder.Path, remotingPort: 0, []);
        node.Variables["CLUSTER_PLATFORM"] = "portable";

        await node.StartAsync();

        using var client = node.Connect();
        Assert.True((await client.CallAsync("SET", "key", "value")).IsOk);
        Assert.Equal("value", (await client.CallAsync("GET", "key")).Text);
    }
}
