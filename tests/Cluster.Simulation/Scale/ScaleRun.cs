using System.Text;
using Cluster.Commands.Placement;
using Cluster.Platform.Threading;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Simulation.Scale;

/// <summary>What one event has cost, until the cluster had settled. Times are virtual.</summary>
/// <param name="LedSeconds">Until every node knew a leader of every shard.</param>
/// <param name="Sent">By all nodes, for each <see cref="TrafficKind"/>.</param>
/// <param name="PeakBytes">Of the busiest node in one second.</param>
/// <param name="SpreadMicros">The longest time in which an epoch reached all nodes.</param>
/// <param name="Replicas">The fewest and the most of a node, counting serving shards. So does <paramref name="Leaders"/>.</param>
internal sealed record ScaleResult(
    string Event, int Nodes, double LedSeconds, double Seconds, long Epochs, Traffic[] Sent, long PeakBytes, long SpreadMicros,
    int StoredBytes, int MessageBytes, (int Min, int Max) Replicas, (int Min, int Max) Leaders)
{
    public Traffic this[TrafficKind kind] => Sent[(int)kind];

    public override string ToString() => $"""
        {Event}: {Nodes} nodes; led after {LedSeconds:F1} s, settled after {Seconds:F1} s and {Epochs} epochs
          a node sends per second: {RateOf(Sent.Aggregate(static (sum, one) => sum + one))}; the busiest up to {PeakBytes / 1e3:F0} kB
            {string.Join("; ", Enum.GetValues<TrafficKind>().Select(kind => $"{kind} {RateOf(this[kind])}"))}
          topology: {StoredBytes} bytes stored, {MessageBytes} as a message; sent {this[TrafficKind.Topologies].Messages} times
            an epoch takes {this[TrafficKind.Topologies].Bytes / 1e3 / Math.Max(1, Epochs):F0} kB, and up to {SpreadMicros / 1e3:F0} ms
          a node has {Replicas.Min} to {Replicas.Max} replicas, and leads {Leaders.Min} to {Leaders.Max} shards
        """;

    private string RateOf(Traffic sent) => $"{sent.Messages / Seconds / Nodes:F0} messages, {sent.Bytes / Seconds / Nodes / 1e3:F1} kB";
}

/// <summary>
/// The measurement of bench/results.md. A cluster starts, gets a key in each shard, idles, gains a node, splits a shard and
/// loses the leader of its meta shard. The run fails unless it settles after each, and then has every key and one topology.
/// </summary>
internal sealed class ScaleRun(ScaleWorld world)
{
    private const long StepMicros = 100_000, IdleMicros = 10_000_000, PatienceMicros = 300_000_000;

    /// <summary>A pause between two plans is shorter, also that of a new meta leader.</summary>
    private const long CalmMicros = 6_000_000;

    private byte[][] _keys = [];

    public static List<ScaleResult> Measure(int nodes, int shards, Action<string> print)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, ScaleWorld.Replicas);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(shards);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(shards, ThreadPlan.ShardsMax - 1); // The split adds two.

        // Under a test runner's context, task continuations would move to other threads.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            using var world = new ScaleWorld(nodes, shards);
            List<ScaleResult> results = [];
            foreach (var result in new ScaleRun(world).Events())
            {
                print(result.ToString());
                results.Add(result);
            }

            return results;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private IEnumerable<ScaleResult> Events()
    {
        yield return Settle("start", firstEpoch: 1);
        WriteKeys();
        yield return Idle();

        var added = world.Add();
        var announce = new Announce(added.Entry, world.Content.ClusterId, Forwarded: true, FeatureRange.OfThisBuild);
        world.Network.Send(added, world.MetaLeader, announce);
        yield return Settle("added node", world.Content.Epoch);

        var split = new AdminRequest(0, AdminOperation.BeginMove, Guid.Empty, 1, Wish: new MoveWish(MoveGoal.Split, 0));
        world.Network.Send(added, world.MetaLeader, split);
        yield return Settle("split shard", world.Content.Epoch);

        world.Kill(world.MetaLeader);
        yield return Settle("lost node", world.Content.Epoch);
        CheckKeys();
    }

    private ScaleResult Settle(string name, long firstEpoch)
    {
        var (began, before) = Begin();
        long ledAt = 0;
        (long At, long Epoch, Traffic[] Sent)? settled = null;
        while (settled is not { } since || world.Loop.Now - since.At < CalmMicros)
        {
            world.RunFor(StepMicros);
            if (ledAt == 0 && world.FindUnled() is null)
                ledAt = world.Loop.Now;
            string? obstacle = ledAt == 0 ? world.FindUnled() : world.FindUnsettled();
            if (obstacle is not null)
                settled = null;
            else if (settled?.Epoch != world.Content.Epoch)
                settled = (world.Loop.Now, world.Content.Epoch, world.Network.Sent);
            if (world.Loop.Now - began > PatienceMicros)
                world.Fail($"{name}: the cluster does not settle: {obstacle ?? "its topology keeps changing"}");
        }

        var (at, epoch, sent) = settled.Value;
        return ResultOf(name, ledAt - began, at - began, epoch - firstEpoch, before, sent);
    }

    private ScaleResult Idle()
    {
        RunUntil(() => world.Live.All(static node => node.Replicas.All(static cell => cell.Parked)), "idle shards do not park");
        var (epoch, (_, before)) = (world.Content.Epoch, Begin());
        world.RunFor(IdleMicros);
        return ResultOf("idle", 0, IdleMicros, world.Content.Epoch - epoch, before, world.Network.Sent);
    }

    private (long At, Traffic[] Sent) Begin()
    {
        (world.Network.PeakBytes, world.SpreadMicros) = (0, 0);
        return (world.Loop.Now, world.Network.Sent);
    }

    private ScaleResult ResultOf(string name, long ledMicros, long micros, long epochs, Traffic[] before, Traffic[] after)
    {
        var (content, live) = (world.Content, world.Live);
        byte[] stored = content.Encode();
        if (Array.Find(live, node => !node.Topology!.Content.Encode().AsSpan().SequenceEqual(stored)) is { } other)
            world.Fail($"{name}: {other.Entry.Name} has another topology of epoch {content.Epoch}");
        return new ScaleResult(
            name, live.Length, ledMicros / 1e6, micros / 1e6, epochs, [.. after.Zip(before, static (now, then) => now - then)],
            world.Network.PeakBytes, world.SpreadMicros, stored.Length, world.Network.Measure(content).Bytes,
            RangeOf(static _ => true), RangeOf(static cell => cell.State == ShardState.Leading));

        (int, int) RangeOf(Func<ShardCell, bool> counts)
        {
            int[] all = Array.ConvertAll(
                live, node => node.Replicas.Count(cell => content.Map.Is(cell.Shard, ShardLife.Serving) && counts(cell)));
            return (all.Min(), all.Max());
        }
    }

    /// <summary>A report has the sizes only of shards with keys.</summary>
    private void WriteKeys()
    {
        var map = world.Content.Map;
        _keys = [.. Enumerable.Range(0, int.MaxValue).Select(static number => Encoding.ASCII.GetBytes($"key-{number}"))
            .DistinctBy(key => map.ShardOf(0, key)).Take(map.Serving.Length)];
        AskAll(static (batch, key) => batch.Add(CommandKind.Set, key, key));
    }

    private void CheckKeys()
    {
        byte[][] values = AskAll(static (batch, key) => batch.Add(CommandKind.Get, key, default));
        foreach (var (key, _) in _keys.Zip(values).Where(static pair => !pair.First.SequenceEqual(pair.Second)))
            world.Fail($"{Encoding.ASCII.GetString(key)} is lost");
    }

    private byte[][] AskAll(Action<CommandBatch, byte[]> command)
    {
        var content = world.Content;
        var replies = Task.WhenAll(_keys.Select(key =>
        {
            int shard = content.Map.ShardOf(0, key);
            return world.NodeOf(content.PlacementOf(shard)[0]).Client.SendAsync(shard, batch => command(batch, key));
        }));
        RunUntil(() => replies.IsCompleted, "a shard does not reply");
        return replies.GetAwaiter().GetResult();
    }

    private void RunUntil(Func<bool> isDone, string otherwise)
    {
        for (long began = world.Loop.Now; !isDone(); world.RunFor(StepMicros))
        {
            if (world.Loop.Now - began > PatienceMicros)
                world.Fail(otherwise);
        }
    }
}
