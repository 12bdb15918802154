using Cluster.TestSupport;
using Xunit;
using Run = Cluster.Shards.Tests.Topology.Bootstrap.BootstrapTests.Run;

namespace Cluster.Shards.Tests.Topology.Bootstrap;

/// <summary>The first topology has the users and settings of its founders.</summary>
public class FoundingSettingsTests
{
    private static readonly SharedConfig Protected = new("with a password"), Open = new("without one");

    [Fact]
    public void Founders_form_no_cluster_while_one_differs_and_form_one_when_it_is_corrected()
    {
        for (int seed = 1; seed <= Loops.Of(60); seed++)
        {
            var run = Founders(seed);
            string odd = $"node-{1 + (seed % 3)}";
            run.Foundings[odd] = seed % 2 == 0 ? Open : null;
            run.Restart();
            run.Settle(20);
            Assert.All(run.Nodes, node => Assert.Null(node.Core.Committed));
            Assert.Contains(run.Nodes, node => node.Core.Waiting.Contains("other users or other settings", StringComparison.Ordinal));

            run.Foundings[odd] = Protected;
            run.Restart();
            run.Settle(40);
            run.CheckOneCluster();
            Assert.All(run.Nodes, node => Assert.Equal(Protected, node.Core.Committed?.SharedConfig));
        }
    }

    [Fact]
    public void Founders_wait_for_the_upgrade_of_one_that_lacks_level_10()
    {
        var run = Founders(seed: 3);
        run.Levels["node-2"] = new FeatureRange(1, 9);
        run.Restart();
        run.Settle(40);
        Assert.All(run.Nodes, node => Assert.Null(node.Core.Committed));
        Assert.Contains(run.Nodes, node => node.Core.Waiting.Contains("no feature level in common", StringComparison.Ordinal));
    }

    private static Run Founders(int seed)
    {
        var run = new Run(seed, nodes: 3);
        foreach (var node in run.Nodes) run.Foundings[node.Entry.Name] = Protected;
        return run;
    }
}
