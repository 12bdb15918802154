using Cluster.Actors.Peers;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Xunit;
using Xunit.Abstractions;

namespace Cluster.Simulation.Scripts;

/// <summary>Writes with deferred pulls (R26). Three nodes are 1 ms apart, there and back. Times are virtual.</summary>
public sealed class WriteCostTests(ITestOutputHelper output)
{
    private const long OneWayMicros = 500, FastSync = 300, SlowSync = 8_000, HungSync = 200_000;

    private static readonly SimulationOptions Quiet = Script.Defaults with
    {
        DamagesFiles = false, SegmentBytes = 16 << 20, AnswerBytes = new ShardSettings().AnswerBytesMax, Reads = ReadMode.Quorum,
    };

    /// <summary>A few more messages report commits while a disk saves the shard's state.</summary>
    [Theory, InlineData(FastSync, 1_330, 1_330), InlineData(SlowSync, 9_030, 16_019)]
    public void A_lone_write_takes_four_messages_and_three_syncs(long syncMicros, long median, long slowest)
    {
        var cost = CostOf(script => Write(script, syncMicros, syncMicros, clients: 1, pauseMicros: 0));

        Assert.InRange(cost.Messages, 3.95, 4.2);
        Assert.InRange(cost.Syncs, 2.95, 3.05);
        Assert.InRange(cost.Median, 0, median);
        Assert.InRange(cost.Slowest, 0, slowest);
    }

    /// <summary>
    /// The last two numbers were measured with followers that pull at once. Clients pause at random, so two runs differ by chance. That is
    /// what the margin of 3 % is for.
    /// </summary>
    [Theory, Trait("Tier", "4")]
    [InlineData(FastSync, FastSync, 1, 1_285, 1_418)]
    [InlineData(FastSync, FastSync, 4, 1_653, 2_130)]
    [InlineData(FastSync, FastSync, 32, 1_655, 2_141)]
    [InlineData(SlowSync, SlowSync, 1, 8_987, 9_975)]
    [InlineData(SlowSync, SlowSync, 4, 12_665, 16_904)]
    [InlineData(SlowSync, SlowSync, 32, 13_307, 17_438)]
    [InlineData(FastSync, 40_000, 1, 1_315, 1_570)]
    [InlineData(FastSync, 40_000, 4, 1_723, 2_229)]
    [InlineData(FastSync, 40_000, 32, 1_736, 2_291)]
    public void Writes_wait_no_longer_with_deferred_pulls(long syncMicros, long lastSyncMicros, int clients, long median, long slowest)
    {
        var cost = CostOf(script => Write(script, syncMicros, lastSyncMicros, clients, pauseMicros: 2 * syncMicros));

        Assert.InRange(cost.Median, 0, median * 1.03);
        Assert.InRange(cost.Slowest, 0, slowest * 1.03);
    }

    [Fact]
    public void No_record_waits_for_a_deferred_pull() => Script.Run(Quiet, static script =>
    {
        DeferPulls(script);
        for (int i = 0; i < 3; i++)
        {
            script.SendWrite(script.Leader.Node, bytes: 20);
            script.Pass(3 * OneWayMicros);
            Assert.All(script.Followers, follower => Assert.Equal(script.Leader.Core!.Last, follower.Core!.Last));
        }
    });

    [Fact]
    public void No_read_round_waits_for_a_deferred_pull() => Script.Run(Quiet, static script =>
    {
        var key = script.World.Clients.NewKey(0, KeyWorkload.Register);
        DeferPulls(script);
        for (int i = 0; i < 3; i++)
            Assert.InRange(Time(script, () => script.Execute(script.Leader.Node, key, OperationKind.Get)()), 0, 3 * OneWayMicros);
    });

    [Fact]
    public void Followers_whose_disks_hang_keep_their_leader() => Script.Run(Quiet, static script =>
    {
        Prepare(script, FastSync, FastSync);
        foreach (var follower in script.Followers)
            follower.Node.Disk.FixedSyncMicros = 1_400_000;

        script.Write(bytes: 20);

        Assert.Equal(1, script.Shard.Checker.Elections);
    });

    /// <summary>Without deferred pulls, a lost acknowledgement costs a heartbeat, and a lost reply two and a half.</summary>
    [Theory]
    [InlineData(PeerItemKind.Pull, DrawnSettings.HeartbeatMicros)]
    [InlineData(PeerItemKind.PullAnswer, DrawnSettings.HeartbeatMicros * 5 / 2)]
    internal void A_write_commits_in_time_if_both_followers_lose_a_message(PeerItemKind kind, long micros) => Script.Run(Quiet, script =>
    {
        Prepare(script, FastSync, FastSync);
        HashSet<(int, int)> links = [];
        script.World.Network.Drops = packet => packet.Kind == kind && links.Add((packet.From.Index, packet.To.Index));

        Assert.InRange(Time(script, () => script.Write(bytes: 20)), 0, micros * 11 / 10);
        Assert.Equal(2, links.Count);
    });

    /// <summary>The second number was measured with followers that pull at once.</summary>
    [Theory, InlineData(FastSync, 103_135), InlineData(SlowSync, 28_090), Trait("Tier", "4")]
    public void A_failover_during_writes_takes_no_longer_with_deferred_pulls(long syncMicros, long median) =>
        Assert.InRange(MedianFailover(syncMicros), 0, median * 1.1);

    /// <summary>From the leader's crash, at any moment of a write, to the reply to the next write.</summary>
    private static long MedianFailover(long syncMicros) => Enumerable.Range(1, 21).Select(seed => Measure(
        Quiet with { Seed = (ulong)seed }, script =>
        {
            var (leader, followers) = (script.Leader.Node, script.Followers);
            Prepare(script, syncMicros, syncMicros);
            script.SendWrite(leader, bytes: 20);
            script.Pass((syncMicros + 2 * OneWayMicros) * seed / 21);
            leader.Crash();
            foreach (var follower in followers)
                follower.Node.Process!.Links!.ClosedBy(leader);
            return Time(script, () => script.Write(bytes: 20));
        })).Order().ElementAt(10);

    private static T Measure<T>(SimulationOptions options, Func<Script, T> steps)
    {
        T result = default!;
        SimulatedWorld.Run(options with { Script = Script.Of(script => result = steps(script)) });
        return result;
    }

    private static long Time(Script script, Action steps)
    {
        long began = script.World.Loop.Now;
        steps();
        return script.World.Loop.Now - began;
    }

    /// <summary>Afterwards every follower has a pull waiting.</summary>
    private static void Prepare(Script script, long syncMicros, long lastFollowerSyncMicros)
    {
        (script.World.Network.MinimumDelay, script.World.Network.MeanDelay) = (OneWayMicros, 0);
        script.Write(times: 3, bytes: 20);
        script.Converge();
        script.Pass(50_000);
        foreach (var node in script.World.Nodes)
            node.Disk.FixedSyncMicros = syncMicros;
        script.Followers[^1].Node.Disk.FixedSyncMicros = lastFollowerSyncMicros;
    }

    /// <summary>Afterwards both followers are syncing a write, and have not pulled since.</summary>
    private static void DeferPulls(Script script)
    {
        Prepare(script, HungSync, HungSync);
        List<PeerItemKind> sent = [];
        script.World.Network.Drops = packet =>
        {
            sent.Add(packet.Kind);
            return false;
        };
        script.SendWrite(script.Leader.Node, bytes: 20);
        script.Pass(4 * OneWayMicros);
        Assert.DoesNotContain(PeerItemKind.Pull, sent);
    }

    private static Cost Write(Script script, long syncMicros, long lastFollowerSyncMicros, int clients, long pauseMicros)
    {
        Prepare(script, syncMicros, lastFollowerSyncMicros);
        var (world, leader, random) = (script.World, script.Leader.Node, new Random(1));
        // Without jitter, clients and pulls lock into one rhythm for the whole run, and chance decides which.
        if (pauseMicros > 0)
            (world.Network.MinimumDelay, world.Network.MeanDelay) = (OneWayMicros - 50, 50);
        int writes = pauseMicros == 0 ? 200 : 2_000 + 500 * clients;
        var (messages, syncs, begun, waits) = (0, 0, 0, new List<long>());
        world.Network.Drops = packet =>
        {
            if (packet.Kind is PeerItemKind.Pull or PeerItemKind.PullAnswer or PeerItemKind.Ack or PeerItemKind.LeaderNotice)
                messages++;
            return false;
        };
        foreach (var node in world.Nodes)
        {
            var segment = node.Find(script.Shard)!.Local.Store.Log.Segments[^1].Path;
            node.Disk.BeforeOperation = operation => syncs += operation.Name == "sync" && operation.Path == segment ? 1 : 0;
        }

        for (int client = 0; client < clients; client++)
            Next(world.Clients.NewKey(0, KeyWorkload.Register));
        script.Until(() => waits.Count >= writes / 2);
        script.Until(() => waits.Count == writes);
        waits.Sort();
        return new Cost((double)messages / writes, (double)syncs / writes, waits[writes / 2], waits[writes * 99 / 100]);

        void Next(HistoryKey key)
        {
            if (begun++ < writes)
                world.Loop.After(1 + random.NextInt64(pauseMicros + 1), () => Send(key));
        }

        void Send(HistoryKey key)
        {
            var (operation, began) = (world.Clients.NewOperation(key, OperationKind.Set), world.Loop.Now);
            operation.ValueBytes = 20;
            script.Send(leader, batch => ValueCodec.Add(batch, operation), replies =>
            {
                world.Clients.Complete(operation, world.Clients.OutcomeOf(operation, replies, 0), replies, 0);
                waits.Add(world.Loop.Now - began);
                Next(key);
            });
        }
    }

    private Cost CostOf(Func<Script, Cost> steps)
    {
        var cost = Measure(Quiet, steps);
        output.WriteLine($"{cost}");
        return cost;
    }

    /// <param name="Messages">For each write, as are the syncs.</param>
    /// <param name="Slowest">The 99th percentile of the wait, in µs like the median.</param>
    private sealed record Cost(double Messages, double Syncs, long Median, long Slowest);
}
