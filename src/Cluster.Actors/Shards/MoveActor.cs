using Akka.Actor;
using Akka.Event;
using Cluster.Shards.Contracts;
using Cluster.Shards.Resharding;
using Cluster.Shards.Status;

namespace Cluster.Actors.Shards;

/// <summary>Runs a <see cref="MoveDriver"/> each time this node comes to lead the first parent of a move (/user/node/moves).</summary>
internal sealed class MoveActor(NodeContext node, NodeShards shards) : UntypedActor, IWithTimers
{
    public const string Name = "moves";

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMilliseconds(50);

    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>All drivers of one move share it, and end with it.</summary>
    private (int Move, MoveClient Client)? _driver;

    /// <summary>That of the newest driver, while it runs.</summary>
    private ShardLeadership? _leadership;

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, NodeShards shards) => Akka.Actor.Props.Create(() => new MoveActor(node, shards));

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(TopologySnapshot));
        shards.Router.Faulted = fault => _log.Error(fault, "commands could not be passed on to the new shards");
        Review();
    }

    protected override void PostStop() => _driver?.Client.Stop();

    protected override void OnReceive(object message)
    {
        if (message is not Ended ended)
        {
            Review();
            return;
        }

        if (ended.Failure is not (null or OperationCanceledException))
            _log.Error(ended.Failure, "the driver of a move has failed, and starts again");
        if (ended.Client == _driver?.Client && ended.Leadership == _leadership) _leadership = null;
    }

    private void Review()
    {
        var layout = node.Topology?.Content.Layout;
        bool isMoving = layout is { Map.IsMoving: true };
        if (!isMoving) Timers.CancelAll();
        else if (!Timers.IsTimerActive(Name)) Timers.StartPeriodicTimer(Name, Name, ReviewInterval);
        if (_driver is var (move, client) && (!isMoving || move != layout!.Map.Moves))
        {
            client.Stop();
            (_driver, _leadership) = (null, null);
        }

        if (isMoving && shards.Directory[layout!.Map.Parents[0]].Leadership is var now && now.Leader == node.Contact.Self.Id
            && now != _leadership)
            Start(layout, _leadership = now);
    }

    private void Start(ShardLayout first, ShardLeadership leadership)
    {
        var journal = new ShardLogger(_log, first.Map.Parents[0]);
        var client = _driver?.Client ?? new MoveClient(shards.Router, node.Time, static next => Task.Run(next)) { Logger = journal };
        var driver = new MoveDriver(client, first.Map, Newest, Leads, MoveSettings.Default, journal) { RecordReason = RecordAsync };
        _driver = (first.Map.Moves, client);
        Task.Run(RunAsync).PipeTo(
            Self, success: () => new Ended(client, leadership, null),
            failure: failure => new Ended(client, leadership, failure.GetBaseException()));

        ShardLayout Newest() => node.Topology?.Content.Layout is { } now && now.Map.Moves == first.Map.Moves ? now : first;

        bool Leads() => shards.Directory[first.Map.Parents[0]].Leadership == leadership;

        async Task RecordAsync(string reason)
        {
            // The end of the move carries the reason again, so a refusal here must not hold up the cancellation.
            Task sending =
                client.SendAsync(ShardId.Meta, batch => MoveOrder.AddReason(batch, node.Contact.Self.Id, first.Map.Moves, reason));
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task RunAsync()
        {
            string? cancellation = await driver.RunAsync().ConfigureAwait(false);
            if (cancellation is null) shards.Router.NoteSealed(first.Map.Parents[0]);
            else _log.Warning("move {Move} is cancelled: {Cause}", first.Map.Moves, cancellation);
            await client.SendAsync(ShardId.Meta, batch =>
            {
                if (cancellation is null) MoveOrder.AddFinished(batch, first.Map.Moves);
                else MoveOrder.AddCancelled(batch, first.Map.Moves, cancellation);
            }).ConfigureAwait(false);
        }
    }

    private sealed record Ended(MoveClient Client, ShardLeadership Leadership, Exception? Failure);
}
