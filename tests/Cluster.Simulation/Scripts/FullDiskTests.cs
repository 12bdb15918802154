using Cluster.Actors.Peers;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>Disks fill up, and nobody frees any space.</summary>
public sealed class FullDiskTests
{
    private static readonly SimulationOptions Guarded = Script.Defaults with { FillsDisks = true, DamagesFiles = false };

    [Fact]
    public void A_move_ends_and_reads_and_deletes_work_at_whichever_step_the_disks_fill() =>
        Script.Run(Guarded with { Moves = true }, FillDuringMove);

    [Theory, InlineData(0), InlineData(60_000)]
    public void Deletes_free_enough_for_writes_to_resume_although_all_data_is_in_the_active_segment(int freeBytes) =>
        Script.Run(Guarded with { SegmentBytes = 4 << 20, Parks = true }, script =>
        {
            var keys = Enumerable.Range(0, 30).Select(_ => script.World.Clients.NewKey(0, KeyWorkload.Register)).ToList();
            keys.ForEach(key => script.SendWrite(script.Leader.Node, bytes: 20_000, key)());
            Array.ForEach(script.World.Nodes, node => node.Disk.LeaveFree(freeBytes));
            script.Pass(3_000_000);
            Assert.All(script.Replicas, static replica => Assert.True(replica.Local.Store.Appender.IsShortOfSpace));

            keys.ForEach(key => script.Send(script.Leader.Node, script.World.Clients.NewOperation(key, OperationKind.Delete))());
            script.Until(() => script.Shard.Leader?.Local.Store.Appender.RefusesData == false);
            script.Write();
        });

    [Theory, InlineData(true), InlineData(false)]
    public void A_leader_with_room_refuses_data_for_a_full_majority_whose_deletes_then_free_it(bool parks) =>
        Script.Run(Guarded with { SegmentBytes = 4 << 20, Parks = parks }, script =>
        {
            var keys = Enumerable.Range(0, 30).Select(_ => script.World.Clients.NewKey(0, KeyWorkload.Register)).ToList();
            keys.ForEach(key => script.SendWrite(script.Leader.Node, bytes: 20_000, key)());
            script.Converge();
            var (leader, followers) = (script.Leader, script.Followers);
            followers[0].Node.Disk.LeaveFree(SimulatedDisk.Limits.LowBytes / 4);
            script.Pass(3_000_000);
            script.Write();
            followers[1].Node.Disk.LeaveFree(SimulatedDisk.Limits.LowBytes / 4);
            script.Pass(3_000_000);

            for (int i = 1; i <= 20; i++)
            {
                script.SendWrite(leader.Node, bytes: 20_000, script.World.Clients.NewKey(0, KeyWorkload.Register));
                script.Until(() => script.World.Coverage.WritesWithoutSpace == i);
            }

            keys.ForEach(key => script.Send(leader.Node, script.World.Clients.NewOperation(key, OperationKind.Delete))());
            script.Until(() => Array.TrueForAll(followers, static follower => !follower.Local.Store.Appender.IsShortOfSpace));
            script.Until(() => !script.Leader.Local.Store.Appender.RefusesData);
            script.Write();
        });

    [Fact]
    public void Voters_that_have_missed_each_others_status_do_not_pass_a_shard_around() => Script.Run(Guarded, script =>
    {
        var (world, term) = (script.World, script.Leader.Core!.Term);
        world.Network.Drops = static packet => packet.Kind is PeerItemKind.ReplicaStatus or PeerItemKind.TimeoutNow;
        Array.ForEach(world.Nodes, static node => node.Disk.LeaveFree(SimulatedDisk.Limits.LowBytes / 2));
        script.Until(() => Array.TrueForAll(world.Nodes, node => node.Process!.CellOf(script.Shard).IsDiskFull));
        world.Network.Drops = null;
        script.Order(CommandKind.Transfer, script.Followers[0].Node);
        script.Pass(5_000_000);
        Assert.InRange(script.Leader.Core!.Term.Value - term.Value, 0, world.Nodes.Length);
    });

    internal static void FillDuringMove(Script script)
    {
        var (world, moves, step) = (script.World, script.World.Moves!, script.World.Options.Seed % 3);
        var key = world.Clients.NewKey(0, KeyWorkload.Register);
        script.AddKeys(count: 30, bytes: 500);
        Execute(OperationKind.Set);
        moves.Split(bytesPerSecond: 3000);
        script.Until(() => step switch { 1 => moves.Checker.IsFilling(1), 2 => moves.Checker.IsPaused(0), _ => moves.Checker.IsSealed(0) });
        foreach (var node in world.Nodes)
        {
            node.Disk.LeaveFree(world.Random.Chance(0.5) ? 0 : SimulatedDisk.Limits.LowBytes / 2);

            // The guards measure before the next step.
            Array.ForEach(node.Replicas, replica => replica.StalledUntil = world.Loop.Now + 1_100_000);
        }

        script.Until(() => moves.IsSettled);
        Assert.True(step != 1 || world.Coverage.MovesCancelled == 1, "the copy goes on without room");
        Array.ForEach([OperationKind.Get, OperationKind.Delete, OperationKind.Get], Execute);

        void Execute(OperationKind kind)
        {
            var operation = world.Clients.NewOperation(key, kind);
            key.Add(operation);
            script.Send(script.Leader.Node, operation)();
        }
    }
}
