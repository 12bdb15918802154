using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Xunit;

namespace Cluster.Simulation.Scripts;

/// <summary>What the rounds of the links cost (R27). Times are virtual.</summary>
public sealed class ReadCostTests
{
    private const int Reads = 100;

    private static readonly SimulationOptions Quiet = Script.Defaults with { DamagesFiles = false, Reads = ReadMode.Quorum };

    /// <summary>The first round asks all voters. A parked shard has no ticks or pulls that would count as turns.</summary>
    [Theory, InlineData(3, 2), InlineData(5, 4)]
    public void A_lone_GET_takes_no_turn_of_a_shard_and_one_round_trip_to_a_bare_majority(int replicas, int messages) =>
        Script.Run(Quiet with { Replicas = replicas, Parks = true }, script =>
        {
            var (world, leader) = (script.World, script.Leader.Node);
            var key = world.Clients.NewKey(0, KeyWorkload.Register);
            script.Execute(leader, key, OperationKind.Set)();
            script.Until(() => Array.TrueForAll(script.Replicas, static replica => replica.Core!.Parked));
            script.Execute(leader, key, OperationKind.Get)();
            script.Pass(10_000);
            long turns = script.Replicas.Sum(static replica => replica.Turns), sent = 0;
            world.Network.Drops = packet =>
            {
                sent += packet.Body is null ? 0 : 1;
                return false;
            };

            for (int i = 0; i < Reads; i++)
                script.Execute(leader, key, OperationKind.Get)();

            Assert.Equal(turns, script.Replicas.Sum(static replica => replica.Turns));
            Assert.Equal(messages * Reads, sent);
        });

    /// <summary>The connection reads a GET. The shard evaluates an LLEN, as it does the reads of SQL, documents and the journal.</summary>
    [Theory, InlineData("GET"), InlineData("LLEN")]
    public void Over_a_round_trip_of_10_ms_four_clients_each_wait_at_most_11(string command) =>
        Script.Run(Quiet, script => Assert.InRange(LongestWait(script, script.Leader.Node, command, oneWayMicros: 5_000), 10_000, 11_000));

    [Fact]
    public void An_overdue_read_keeps_its_round() =>
        Script.Run(Quiet, static script => Assert.InRange(LongestWait(script, script.Leader.Node, "GET", 50_000), 100_000, 101_000));

    [Fact]
    public void Below_the_feature_level_a_read_waits_for_the_round_before_it() => Script.Run(
        Quiet with { LevelRaisedAt = long.MaxValue },
        static script => Assert.InRange(LongestWait(script, script.Leader.Node, "GET", oneWayMicros: 5_000), 15_000, 21_000));

    /// <summary>Four clients begin one after the other. Each reads again as soon as it has its reply.</summary>
    private static long LongestWait(Script script, SimulatedNode node, string command, long oneWayMicros)
    {
        var world = script.World;
        (world.Network.MinimumDelay, world.Network.MeanDelay) = (oneWayMicros, 1);
        long longest = 0;
        int begun = 0, ended = 0;
        for (int client = 0; client < 4; client++)
            world.Loop.After(client * oneWayMicros / 3, Read);
        script.Until(() => ended == Reads);
        return longest;

        void Read()
        {
            if (++begun > Reads)
                return;
            long began = world.Loop.Now;
            script.Send(node, Fill, replies =>
            {
                Assert.NotEqual(ReplyKind.Error, replies!.ReplyTo(0).Kind);
                longest = Math.Max(longest, world.Loop.Now - began);
                ended++;
                world.Loop.After(1, Read);
            });
        }

        void Fill(CommandBatch batch)
        {
            if (command == "GET")
                batch.Add(CommandKind.Get, "none"u8);
            else
                CollectionCodec.Call(batch, command, "none");
        }
    }
}
