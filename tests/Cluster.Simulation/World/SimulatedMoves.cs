using Cluster.Commands.Placement;
using Cluster.Shards.Resharding;
using Cluster.Simulation.Checks;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;

namespace Cluster.Simulation.World;

/// <summary>
/// The operator who reshards, and a model of the meta shard: it has the layout, and nodes learn of each change late. The moves themselves
/// are the product's.
/// </summary>
internal sealed class SimulatedMoves(SimulatedWorld world, SimulationRandom random)
{
    private const int MovesMax = 2;

    public ShardLayout Layout { get; private set; } = new(ShardMap.Initial(world.DataShards));

    public MoveSettings Settings { get; } = new(
        (int)random.Between(200, 4000), TimeSpan.FromMilliseconds(random.Between(0, random.Chance(0.5) ? 300 : 3000)),
        TimeSpan.FromMilliseconds(50));

    public MoveChecker Checker => field ??= new MoveChecker(world);

    /// <summary>Null in a run without renames.</summary>
    public RenamingClient? Renamer { get; } = world.Options.Renames ?? random.Chance(0.5) ? new(world, random.Fork()) : null;

    public bool IsSettled => !Layout.Map.IsMoving && Array.TrueForAll(world.Nodes, node => node.Layout == Layout)
        && Layout.Map.Running.Except(Layout.Map.Serving).All(Checker.IsReleased);

    public void Start()
    {
        long first = random.Between(1_000_000, world.Options.FaultMicros / 3);
        world.Loop.After(first - 200_000, () => Renamer?.Fill());
        world.Loop.After(first, Plan);
        if (world.Options.HasFeeds)
            new FeedClient(world, random.Fork()).Start();
    }

    /// <summary>For a script: a move to two shards.</summary>
    public void Split(int bytesPerSecond)
    {
        var planned = Layout.Map.WithMoveTo(Even(2, KeyRange.AllDatabases & ~1));
        world.AddShards(planned.Shards.Length);
        Publish(new ShardLayout(planned, BytesPerSecond: bytesPerSecond));
    }

    /// <summary>A driver is about to cancel the move.</summary>
    public void Refused(int move, string reason)
    {
        bool lacksSpace = world.Settings.FillsDisks && reason.Contains("MISCONF") && reason.Contains("disk");
        if (Layout.Map.IsMoving && Layout.Map.Moves == move && !lacksSpace && !IsExpected(reason))
            world.Fail($"move {move} is cancelled: {reason}");
        world.Coverage.MovesWithoutSpace += lacksSpace ? 1 : 0;
        Cancel(move, reason);
    }

    /// <summary>A driver tells the outcome. It may be a deposed one, and late.</summary>
    public void Ended(int move, string? cancellation)
    {
        if (!Layout.Map.IsMoving || Layout.Map.Moves != move)
            return;
        world.Trace($"move {move} has ended: {cancellation ?? "finished"}");
        Checker.Ended(Layout.Map, isFinished: cancellation is null);
        if (cancellation is not null && Layout.Cancellation.Length == 0)
            world.Fail($"move {move} is cancelled before the topology has a reason");
        world.Coverage.MovesFinished += cancellation is null ? 1 : 0;
        world.Coverage.MovesCancelled += cancellation is null ? 0 : 1;
        Publish(new ShardLayout(cancellation is null ? Layout.Map.Finished : Layout.Map.WithMoveCancelled()));
        world.Loop.After(random.Around(2_000_000), Plan);
    }

    private static KeyRange[] Even(int shards, int whole) =>
        [.. Enumerable.Range(0, shards).Select(shard => KeyRange.Initial(shard, shards) is var keys && shard > 0
            ? keys
            : KeyRange.Of(whole, 1, 0, keys.SlotsOf(0).Last))];

    /// <summary>A MOVE or SWAPDB needs two databases that a move may part, and flushes or faults may break every copy.</summary>
    private bool IsExpected(string cancellation) =>
        Layout.Cancellation.Length > 0 || cancellation.Contains("renamed or moved")
        || cancellation.Contains("'s MOVE has") || cancellation.Contains("'s SWAPDB has") || cancellation.Contains("has broken");

    private void Plan()
    {
        var map = Layout.Map;
        if (!world.Faults.IsActive || map.Moves == MovesMax || world.Options.Script is not null)
            return;
        // Database 2 may get a shard of its own.
        int apart = random.Chance(0.3) ? 1 << 2 : 0, shards = (int)random.Between(1, apart == 0 ? 3 : 2);
        KeyRange[] ranges =
            [.. Even(shards, KeyRange.AllDatabases & ~1 & ~apart), .. apart == 0 ? [] : new[] { KeyRange.Of(apart, 0, 0, 0) }];
        if (map.WithMoveTo(ranges) is not { IsMoving: true } planned)
        {
            Plan();
            return;
        }

        world.Trace($"operator: move {planned.Moves} to {string.Join("; ", ranges)}");
        world.Coverage.Joins += planned.Children.Any(child => planned.ParentsOf(child).Length > 1) ? 1 : 0;
        world.AddShards(planned.Shards.Length);
        Publish(new ShardLayout(planned, IsForced: random.Chance(0.5), BytesPerSecond: random.Chance(0.2) ? 20_000 : 0));
        if (random.Chance(0.2))
            world.Loop.After(random.Around(1_500_000), () => Cancel(planned.Moves, "the operator has cancelled it"));
    }

    private void Cancel(int move, string reason)
    {
        if (Layout.Map.IsMoving && Layout.Map.Moves == move)
            Publish(Layout with { Cancellation = reason });
    }

    private void Publish(ShardLayout layout)
    {
        Layout = layout;
        foreach (var node in world.Nodes)
            world.Loop.After(world.Faults.Sometimes(0.2) ? random.Between(0, 4_000_000) : random.Around(10_000), () => Tell(node));
    }

    private void Tell(SimulatedNode node)
    {
        if (node.Layout == Layout)
            return;
        if (node.Process is { IsPaused: false } process)
            process.Learn(node.Layout = Layout);
        else
            world.Loop.After(random.Around(300_000), () => Tell(node));
    }
}
