using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Shards;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Moves;

/// <summary>Runs a <see cref="MoveDriver"/> while this node leads the first parent of a move (/user/node/moves).</summary>
internal sealed class MoveActor(NodeContext node, NodeShards shards) : UntypedActor, IWithTimers
{
    public const string Name = "moves";

    private static readonly TimeSpan ReviewInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Paused parents must not wait for a meta shard without a majority.</summary>
    private static readonly TimeSpan MetaPatience = TimeSpan.FromSeconds(1);

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private (int Move, MoveClient Client)? _driver;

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
        if (ended.Client == _driver?.Client) _driver = null;
    }

    private void Review()
    {
        var layout = node.Topology?.Content.Layout;
        bool isMoving = layout is { Map.IsMoving: true };
        if (!isMoving) Timers.CancelAll();
        else if (!Timers.IsTimerActive(Name)) Timers.StartPeriodicTimer(Name, Name, ReviewInterval);
        // Without a known leader a running driver goes on: this node may be the next one.
        var leader = isMoving ? shards.Directory[layout!.Map.Parents[0]].Leadership.Leader : Guid.Empty;
        if (_driver is var (move, client) && (move != layout?.Map.Moves || (leader is not null && leader != node.Contact.Self.Id)))
        {
            client.Stop();
            _driver = null;
        }

        if (_driver is null && leader == node.Contact.Self.Id) Start(layout!);
    }

    private void Start(ShardLayout first)
    {
        var client = new MoveClient(shards.Router, node.Time, static next => Task.Run(next));
        var settings = MoveSettings.Default with { CopiesCode = node.Topology!.Content.Level < FeatureLevels.ClusterState };
        var driver = new MoveDriver(client, first.Map, Newest, Leads, settings, new ShardJournal(_log, first.Map.Parents[0]))
        {
            RecordReason = RecordAsync,
        };
        _driver = (first.Map.Moves, client);
        Task.Run(RunAsync).PipeTo(
            Self, success: () => new Ended(client, null), failure: failure => new Ended(client, failure.GetBaseException()));

        ShardLayout Newest() => node.Topology?.Content.Layout is { } now && now.Map.Moves == first.Map.Moves ? now : first;

        bool Leads() => shards.Directory[first.Map.Parents[0]].Leadership.Leader == node.Contact.Self.Id;

        async Task RecordAsync(string reason)
        {
            // The end of the move carries the reason again, so a failure here loses it only together with this driver.
            Task sending =
                client.SendAsync(ShardId.Meta, batch => MoveOrder.AddReason(batch, node.Contact.Self.Id, first.Map.Moves, reason));
            await sending.WaitAsync(MetaPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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

    private sealed record Ended(MoveClient Client, Exception? Failure);
}
