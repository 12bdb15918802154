using Cluster.Actors.Shards.Core;
using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Xunit;

namespace Cluster.Simulation.Scripts;

public sealed class LeaseTests
{
    private static readonly SimulationOptions Leased = Script.Defaults with { Reads = ReadMode.Lease, DamagesFiles = false };

    [Fact, Trait("Guarantee", "G16")]
    public void A_cut_off_leader_serves_no_stale_read_although_its_voters_have_a_shorter_timeout() => Script.Run(Leased, static script =>
    {
        var (old, key) = (script.Leader, script.World.Clients.NewKey(0, KeyWorkload.Register));
        foreach (var node in script.World.Nodes.Where(node => node != old.Node))
        {
            script.World.Settings.Timeouts[node.Index] = ReplicaSettings.PromiseMicros;
            Script.Crash(node, losesPower: false);
            script.Open(node);
            script.Converge();
        }

        Assert.Same(old, script.Leader);
        script.Execute(old.Node, key, OperationKind.Set)();
        script.World.Network.SetApart(old.Node.Index);
        script.Until(() => script.Shard.Leader != old);
        var write = script.Execute(script.Leader.Node, key, OperationKind.Set);
        string written = ValueAfter(script, write, key);

        Assert.True(old.Core!.IsLeading);
        var read = script.Execute(old.Node, key, OperationKind.Get);
        script.Pass(10_000);
        script.World.Network.Meet();
        Assert.Equal(written, read());
    });

    private static string ValueAfter(Script script, Func<string> write, HistoryKey key)
    {
        write();
        return script.Execute(script.Leader.Node, key, OperationKind.Get)();
    }
}
