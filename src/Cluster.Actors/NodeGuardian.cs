using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Cluster.Actors.Archive;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Actors.Topology;
using Cluster.Commands.Placement;
using Cluster.Platform.Threading;
using Cluster.Shards.Contracts;
using Cluster.Shards.Execution.Blocking;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Actors;

/// <summary>
/// Asks the guardian to transfer all leaderships before the node stops. The reply is <see cref="LeadershipsTransferred"/>. Local.
/// </summary>
internal sealed class TransferAllLeaderships
{
    public static readonly TransferAllLeaderships Instance = new();
}

/// <summary>Every leadership that could be transferred has been.</summary>
internal sealed class LeadershipsTransferred
{
    public static readonly LeadershipsTransferred Instance = new();
}

/// <summary>
/// The root of a node's actors (/user/node). Start order: discovery, then the shard stores once the topology is known, then the peer gate,
/// shard actors and topology actor. A failed child is restarted and recovers from the disk and the network. A shard handles its own
/// failures by fencing itself or stopping.
/// </summary>
internal sealed class NodeGuardian : UntypedActor, IWithTimers
{
    public const string Name = "node";

    private readonly NodeContext _node;
    private readonly NodePeers _peers;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private IActorRef _contact = ActorRefs.Nobody;
    private IActorRef? _topology;
    private readonly Dictionary<int, IActorRef> _shards = [];

    /// <summary>Shards that are gone, but whose folders this node still needs (M36).</summary>
    private readonly HashSet<int> _kept = [];

    private ShardMap? _followed;
    private TopologyContent _content = null!;
    private readonly List<IActorRef> _leaveAskers = [];
    private LeadershipTransferQueue? _transfers;
    private bool _opening;

    public NodeGuardian(NodeContext node)
    {
        _node = node;
        _peers = new NodePeers(node.Time, node.Links);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node) => Akka.Actor.Props.Create(() => new NodeGuardian(node));

    /// <summary>Path of a shard's actor under the guardian.</summary>
    public static string ShardName(int shard) => shard == ShardId.Meta ? "shard-meta" : $"shard-{shard}";

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case TopologyKnown known: OnTopologyKnown(known); break;
            case ShardsOpened opened: OnShardsOpened(opened); break;
            case TopologySnapshot snapshot: OnTopology(snapshot); break;
            case ShardEnded ended: Delete(ended.Shard); break;
            case KeptDue:
                foreach (int shard in _kept.Where(shard => !IsLastCopy(shard)).ToArray()) Delete(shard);
                break;
            case NotDeleted failed:
                _log.Error(failed.Cause, "shard {Shard} is gone, but its folder could not be deleted", failed.Shard);
                _node.Failures.Note($"the folder of the retired shard {failed.Shard} stays until the next start", failed.Cause.Message);
                break;
            case Status.Failure failure: OnOpenFailed(failure); break;
            case TransferAllLeaderships: OnTransferAllLeaderships(); break;
            case ReadyToLeave: _transfers?.Ended(); StartNextTransfers(); break;
            case TransfersOverdue: _transfers?.Overdue(); StartNextTransfers(); break;
            case ThisActorSystemQuarantinedEvent: _node.Host.RebuildNeeded("a peer has quarantined this ActorSystem"); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ThisActorSystemQuarantinedEvent));
        _contact = Context.ActorOf(DiscoveryActor.Props(_node), DiscoveryActor.Name);
    }

    // The children belong to one guardian instance, so a failure makes the host rebuild the ActorSystem.
    protected override void PreRestart(Exception reason, object message)
    {
        base.PreRestart(reason, message);
        _node.Host.RebuildNeeded($"the node's guardian failed: {reason.Message}");
    }

    private void OnTopologyKnown(TopologyKnown message)
    {
        if (_topology is not null)
        {
            _topology.Tell(message);
            return;
        }

        if (_opening) return;
        _opening = true;
        if (_node.Shards is { } open)
        {
            Self.Tell(new ShardsOpened(message.Content, open));
            return;
        }

        // Recovery reads the log from disk: off the dispatcher.
        var node = _node;
        var content = message.Content;
        WorkerPool.Shared.RunAsync(() => new ShardsOpened(content, node.OpenShards(content))).PipeTo(Self);
    }

    private void OnShardsOpened(ShardsOpened message)
    {
        var content = message.Content;
        var shards = message.Shards;
        shards.Adopt((_node.Topology?.Content ?? content).Map);
        _node.Shards = shards;
        _node.ShowClocks(content);
        _peers.Broker = shards.Router.Broker;
        _peers.Router = shards.Router;
        var gate = Context.ActorOf(
            PeerGate.Props(
                new PeerSettings
                {
                    Lineage = content.Lineage,
                    Node = _node.Contact.Self.Id,
                    NodeName = _node.Contact.Self.Name,
                    ProcessId = _node.Contact.ProcessId,
                    HeartbeatInterval = _node.Membership.LinkHeartbeat,
                    ShardCount = content.FirstShardCount,
                    Secrets = _node.Secrets,
                    Levels = _node.Contact.Levels,
                    RequiredLevel = () => _node.Topology?.Content.RequiredLevel ?? content.RequiredLevel,
                    IsUpgrading = () => FullStop.IsNeeded(_node.Topology?.Content ?? content),
                },
                _peers,
                _node.Clocks),
            PeerGate.Name);
        _node.MetaShard = StartShard(ShardId.Meta, content, shards);
        FollowMap(_node.Topology?.Content ?? content);
        Context.System.EventStream.Subscribe(Self, typeof(TopologySnapshot));
        Context.ActorOf(MoveActor.Props(_node, shards), MoveActor.Name);
        StartSlotManager(content, shards);
        _topology = Context.ActorOf(TopologyActor.Props(_node, content, _peers, gate, _contact), TopologyActor.Name);
        var archiver = shards.Archive is { } archive
            ? ArchiveSchedulerActor.Props(_node, shards, archive)
            : MetaSlotActor.Props(_node, shards);
        Context.ActorOf(archiver, ArchiveSchedulerActor.Name);
        _node.Host.Started(content);
    }

    /// <summary>A new actor has missed the topology, and the reports on its leader.</summary>
    private void OnTopology(TopologySnapshot snapshot)
    {
        foreach (int shard in FollowMap(snapshot.Content))
        {
            _shards[shard].Tell(snapshot);
            if (_node.Members[shard] is { Leader: { } leader } members) _shards[shard].Tell(new ShardLedElsewhere(leader, members.Term));
        }
    }

    /// <summary>Starts the actors of new shards, which it returns, and ends those of shards that are gone.</summary>
    private List<int> FollowMap(TopologyContent content)
    {
        List<int> started = [];
        _content = content;
        for (int shard = 0; content.Map != _followed && shard < content.ShardCount; shard++)
        {
            if (_followed?.Is(shard, ShardLife.Gone) == true || (content.Map.Runs(shard) && _shards.ContainsKey(shard))) continue;
            if (content.Map.Runs(shard))
            {
                StartShard(shard, content, _node.Shards!);
                started.Add(shard);
                continue;
            }

            _peers.Unregister(shard);
            _node.ShardEnded(shard);
            if (_shards.Remove(shard, out var actor)) Context.Stop(Context.WatchWith(actor, new ShardEnded(shard)));
            else Delete(shard);
        }

        _followed = content.Map;
        return started;
    }

    /// <summary>On a disk without room, the old copy would keep the new one from arriving.</summary>
    private bool IsLastCopy(int gone) =>
        _node.SpareDiskBytes() > 0 && RetiredShards.IsLastCopy(_content, _node.Contact.Self.Id, gone, _node.Shards!.Directory);

    private void Delete(int shard)
    {
        var (self, keepsFolder) = (Self, IsLastCopy(shard));
        if (keepsFolder) _kept.Add(shard);
        else _kept.Remove(shard);
        if (_kept.Count == 0) Timers.Cancel("kept");
        else if (!Timers.IsTimerActive("kept")) Timers.StartPeriodicTimer("kept", new KeptDue(), TimeSpan.FromSeconds(1));
        BlockedClients.PassOn(_node.Shards!.Router, shard);
        _node.Shards.Router.Forget(shard);
        _node.Shards.Directory.Forget(shard);
        _node.Shards.DropAsync(shard, keepsFolder).ContinueWith(
            failed => self.Tell(new NotDeleted(shard, failed.Exception!.GetBaseException())), CancellationToken.None,
            TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
    }

    private void StartSlotManager(TopologyContent first, NodeShards shards)
    {
        var services = new SlotServices(shards.Directory, shards.SlotPolicies, _node.ShardActor)
        {
            Topology = () => _node.Topology?.Content ?? first,
            IsTopologyCurrent = () => _node.IsTopologyCurrent,
            Failures = _node.Failures,
            Time = _node.Time,
            TimeOfDay = _node.Clocks.Hybrid.TimeOfDay,
        };
        _node.SlotManager = Context.ActorOf(SlotManager.Props(services), SlotManager.Name);
    }

    private IActorRef StartShard(int shard, TopologyContent content, NodeShards shards)
    {
        var actor = Context.ActorOf(shards.PropsOf(shard, content, _peers), ShardName(shard));
        _peers.Register(shard, actor);
        _node.ShardStarted(shard, actor);
        _shards[shard] = actor;
        return actor;
    }

    private void OnTransferAllLeaderships()
    {
        _leaveAskers.Add(Sender);
        if (_leaveAskers.Count > 1) return;
        foreach (var shard in _shards.Values) shard.Tell(NodeLeaves.Instance);
        _transfers = new LeadershipTransferQueue(_shards.Keys.Where(LeadsHere));
        StartNextTransfers();
    }

    private bool LeadsHere(int shard) => _node.Shards!.Directory[shard].Leadership.Leader == _node.Contact.Self.Id;

    private void StartNextTransfers()
    {
        if (_transfers is not { } queue) return;
        while (queue.TryStart(out int shard))
        {
            if (_shards.TryGetValue(shard, out var actor)) actor.Tell(TransferBeforeLeaving.Instance, Self);
            else Self.Tell(TransfersOverdue.Instance);
            Timers.StartSingleTimer("transfers", TransfersOverdue.Instance, LeadershipTransferQueue.Patience);
        }

        if (!queue.IsDone) return;
        _transfers = null;
        Timers.Cancel("transfers");
        foreach (var asker in _leaveAskers) asker.Tell(LeadershipsTransferred.Instance);
        _leaveAskers.Clear();
    }

    private void OnOpenFailed(Status.Failure message)
    {
        // The host has its own reason to stop.
        if (message.Cause.GetBaseException() is OperationCanceledException) return;
        _log.Error(message.Cause, "the shards of this node cannot be opened");
        _node.Host.Refused(message.Cause.Message);
    }

    private sealed class TransfersOverdue
    {
        public static readonly TransfersOverdue Instance = new();
    }

    private sealed record ShardEnded(int Shard);

    private sealed record KeptDue;

    private sealed record NotDeleted(int Shard, Exception Cause);

    private sealed record ShardsOpened(TopologyContent Content, NodeShards Shards);
}
