using Cluster.Node.Configuration;
using Cluster.Node.Local;
using Cluster.Server.Settings.Table;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Local;

public class LocalPlanTests
{
    [Fact]
    public void The_nodes_differ_in_name_folder_and_ports_and_know_each_other()
    {
        var plan = LocalPlan.Create(3, ["cluster.shards=4", "cluster.resp.port=17000"], "/d");
        for (int i = 0; i < 3; i++)
        {
            var settings = Settings(plan.Nodes[i]);
            Assert.Equal($"node-{i + 1}", settings.NodeName);
            Assert.Equal($"/d/node-{i + 1}", settings.DataDir);
            Assert.Equal((17000 + i, 8379 + i, 4053 + i), (settings.Resp.Port, settings.Http.Port, settings.Remoting.Port));
            Assert.Equal(3, settings.BootstrapExpect);
            Assert.Equal(4, settings.Shards);
            Assert.Equal(
                ["akka.tcp://cluster@127.0.0.1:4053", "akka.tcp://cluster@127.0.0.1:4054", "akka.tcp://cluster@127.0.0.1:4055"],
                settings.SeedNodes.AsEnumerable());
        }
    }

    [Fact]
    public void The_nodes_are_those_of_the_example_files()
    {
        var plan = LocalPlan.Create(3, [], null);
        for (int i = 0; i < 3; i++)
        {
            var ofExample = SettingsLoader.Load([Repository.Path("hocon", "three-nodes", $"node-{i + 1}.conf")], [], null);
            var ofPlan = Load(plan.Nodes[i]);
            var (example, settings) = (ofExample.Settings, ofPlan.Settings);
            // The folder is compared below, as a full path.
            foreach (var setting in SettingTable.All.Except([ResourceSection.MemoryLimit, NodeSection.DataDir]))
                Assert.Equal(ofExample.ValueOf(setting.Key), ofPlan.ValueOf(setting.Key));
            Assert.False(
                example.Secret.AreNeeded || settings.Secret.AreNeeded || example.RespPassword.AreNeeded || settings.RespPassword.AreNeeded);

            // Lists and secrets are compared by reference.
            Assert.Equal(example.HttpAllowedHosts, settings.HttpAllowedHosts);
            Assert.Equal(example.Sqlite.Databases, settings.Sqlite.Databases);
            example = example with { Sqlite = example.Sqlite with { Databases = settings.Sqlite.Databases } };
            example = example with { HttpAllowedHosts = settings.HttpAllowedHosts };
            example = example with { Values = settings.Values, WithoutProperty = settings.WithoutProperty };
            Assert.Equal(
                example with { SeedNodes = [], Secret = settings.Secret, RespPassword = settings.RespPassword },
                settings with { SeedNodes = [], MemoryLimit = null });
            Assert.Equal(example.SeedNodes, settings.SeedNodes.AsEnumerable());
        }
    }

    [Fact]
    public void Port_0_stays_0() => Assert.Equal(0, Settings(LocalPlan.Create(2, ["cluster.resp.port=0"], null).Nodes[1]).Resp.Port);

    [Fact]
    public void The_nodes_share_the_memory_unless_a_limit_is_given()
    {
        long all = MemoryPlan.OfContainer().Bytes;
        Assert.InRange(LocalPlan.Create(3, [], null).Nodes.Sum(node => Settings(node).MemoryLimit!.Value), all - (3 << 20), all);
        Assert.Equal(1L << 30, Settings(LocalPlan.Create(3, ["cluster.memory-limit=1GiB"], null).Nodes[2]).MemoryLimit);
    }

    private static ClusterSettings Settings(LocalNode node) => Load(node).Settings;

    private static LoadedSettings Load(LocalNode node)
    {
        Assert.Equal(["node", "--data"], node.Arguments.Take(2));
        var definitions = node.Arguments.Skip(3).Where(argument => argument != "-D").ToArray();
        return SettingsLoader.Load([], definitions, node.Arguments[2]);
    }
}
