using Cluster.Server.Resources;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology;
using Cluster.Storage.Records;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Node.Tests.Verbs.Offline;

/// <summary>Crashes an unsafe recovery at every mutating disk call and repeats it until it succeeds.</summary>
public sealed class UnsafeRecoveryCrashTests
{
    /// <summary>Lives per call and survivor.</summary>
    private static readonly int Lives = Loops.Of(1);

    private static readonly InterruptedCluster Before = InterruptedCluster.Create();

    private static readonly Dictionary<(int Node, int Shard), ShardLook> LooksBefore = (
        from node in Enumerable.Range(1, 2) from shard in Enumerable.Range(ShardId.Meta, InterruptedCluster.Shards + 1) select (node,
            shard)).ToDictionary(static at => at, static at => Before.Look(at.node, at.shard));

    [Theory, Trait("Tier", "2")]
    [InlineData(1)]
    [InlineData(2)]
    public void A_node_never_runs_with_only_some_of_its_shards_recovered(int node)
    {
        var whole = Before.Fork();
        int first = whole.Files.OperationCount;
        Assert.True(whole.Recover(node));
        int calls = whole.Files.OperationCount - first;
        CheckComplete(whole, node);
        var interrupted = 0;
        for (int call = 0; call < calls; call++)
        {
            for (int life = 0; life < Lives; life++)
            {
                int seed = (call * 1000) + life;
                try
                {
                    interrupted += Live(node, call, new Random(seed));
                }
                catch (Exception error)
                {
                    throw new InvalidOperationException($"node {node}, stopped at call {call} of {calls}, seed {seed}: {error}", error);
                }
            }
        }

        Assert.True(interrupted > calls / 2, $"of {calls} calls only {interrupted} left a recovery that had begun");
    }

    [Fact]
    public void Two_interrupted_survivors_end_with_the_same_topology()
    {
        var cluster = Before.Fork();
        for (int node = 1; node <= 2; node++)
        {
            cluster.Files.CrashAfter = 60;
            Assert.ThrowsAny<Exception>(() => cluster.Recover(node));
            cluster.Restart(new Random(node), powerLoss: true);
            Assert.True(cluster.Recover(node));
        }

        Assert.Equal(cluster.State(1).Committed!.Encode(), cluster.State(2).Committed!.Encode());
    }

    [Fact]
    public void No_report_can_be_written_during_an_interrupted_recovery()
    {
        var cluster = Before.Fork();
        for (int call = 0; cluster.State(1).Recovering is null; call++)
        {
            cluster = Before.Fork();
            cluster.Files.CrashAfter = call;
            Assert.ThrowsAny<Exception>(() => cluster.Recover(1));
            cluster.Restart(new Random(1), powerLoss: false);
        }

        Assert.Contains("was interrupted", Assert.Throws<NodeRefusedException>(() => cluster.Report(1)).Message, StringComparison.Ordinal);
    }

    /// <summary>1 if a recovery that had begun was interrupted.</summary>
    private static int Live(int node, int call, Random random)
    {
        var cluster = Before.Fork();
        int interrupted = 0;
        for (int attempt = 0; ; attempt++)
        {
            cluster.Files.CrashAfter = attempt == 0 ? call : attempt < 4 ? random.Next(call + 1) : -1;
            try
            {
                Assert.True(cluster.Recover(node));
                cluster.Files.CrashAfter = -1;
                break;
            }
            catch (Exception) when (cluster.Files.IsHalted)
            {
                cluster.Restart(random, powerLoss: random.Next(3) > 0);
            }

            var state = cluster.State(node);
            if (state.Refusal(InterruptedCluster.FolderOf(node), InterruptedCluster.Topology.ClusterId,
                FeatureRange.OfThisProcess()) is not null)
            {
                Assert.NotNull(state.Recovering);
                interrupted = 1;
            }
            else if (state.Committed!.RecoveryGeneration == 0)
            {
                CheckUntouched(cluster, node);
            }
            else
            {
                // The recovery completed, but crashed before reporting it.
                break;
            }
        }

        CheckComplete(cluster, node);
        Assert.Contains(
            "An unsafe recovery has already completed here", Assert.ThrowsAny<Exception>(() => cluster.Repeat(node)).Message,
            StringComparison.Ordinal);
        return interrupted;
    }

    private static void CheckUntouched(InterruptedCluster cluster, int node)
    {
        for (int shard = ShardId.Meta; shard < InterruptedCluster.Shards; shard++)
            Assert.Equal(LooksBefore[(node, shard)], cluster.Look(node, shard));
    }

    private static void CheckComplete(InterruptedCluster cluster, int node)
    {
        var state = cluster.State(node);
        Assert.Null(state.Refusal(InterruptedCluster.FolderOf(node), InterruptedCluster.Topology.ClusterId, FeatureRange.OfThisProcess()));
        Assert.Equal(1, state.Committed!.RecoveryGeneration);
        Assert.Equal(InterruptedCluster.IdOf(2), Assert.Single(state.Committed.PlacementOf(InterruptedCluster.Learned)));
        for (int shard = ShardId.Meta; shard < InterruptedCluster.Shards; shard++)
        {
            var before = LooksBefore[(node, shard)];
            var after = cluster.Look(node, shard);
            if (state.Committed.PlacementOf(shard) is not [var only] || only != InterruptedCluster.IdOf(node))
            {
                Assert.Equal(before, after);
                continue;
            }

            // The shard has all its records, plus a configuration with this node as the only voter.
            bool hadNothing = before.Last is null || before.Diverged;
            Assert.Equal(hadNothing ? new Lsn(1) : before.Last!.Value.Next, after.Last);
            Assert.Equal(hadNothing ? 0 : before.Keys, after.Keys);
            Assert.Equal(hadNothing ? 1 : before.Terms + 1, after.Terms);
            Assert.Equal($"{only:N}/{after.Promised!.Value.Incarnation}", after.Voters);
            Assert.True(after.Promised.Value.Incarnation > 1 || before.Promised is null, "an incarnation that was given out counts again");
            Assert.True(after.LastTerm > before.LastTerm + 1000 && after.Promised.Value.Term.Value == after.LastTerm);
            Assert.False(after.MayLack || after.Diverged);
        }
    }
}
