using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Shards;
using Cluster.Actors.Wire;
using Cluster.Shards.Resharding.Planning;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage;

namespace Cluster.Actors.Topology;

using AkkaCluster = Akka.Cluster.Cluster;

/// <summary>
/// Maintains the node's view of the cluster (/user/node/topology). It takes topologies from the meta shard or from peers, adds the Akka
/// member status, and publishes immutable snapshots to the context, the links and the event stream. On the meta shard's leader it also
/// applies announcements, Akka.Cluster's events, administrative requests and the planner's moves.
/// Invariants:
/// T1 A topology is adopted only if its epoch is newer.
/// T2 A proposal names the latest committed record, so it fails rather than overwrite an unseen change.
/// T3 A node publishes an administrative change before it replies OK to its client.
/// A restart keeps only the published topology.
/// </summary>
public sealed partial class TopologyActor : UntypedActor, IWithTimers
{
    public const string Name = "topology";

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>A gap this long between ticks means that this process was paused.</summary>
    private const long HeldUpMicros = 1_500_000;

    private readonly NodeContext _node;
    private readonly IActorRef _gate;
    private readonly IActorRef _contact;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TopologyFreshness _freshness;
    private TopologyContent _content;
    private Lsn _recordLsn = Lsn.None;

    /// <summary>The latest record predates an unsafe recovery, whose topology was decided outside the log.</summary>
    private bool _recordIsOutdated;
    private long _version;
    private long _tickedAt;

    /// <summary>The last snapshot from this actor. The shards of a rebuilt ActorSystem have not seen earlier ones.</summary>
    private TopologySnapshot? _published;

    public TopologyActor(NodeContext node, TopologyContent content, NodePeers peers, IActorRef gate, IActorRef contact)
    {
        _node = node;
        _peers = peers;
        _directory = node.Shards?.Directory;
        _clock = new MonotonicClock(node.Time);
        _led = new LedShards(node.Contact.Self.Id, node.Members.VersionOf(node.Contact.Self.Id));
        _penalties = new LeaderPenalties(node.Contact.Self.Id, node.Members);
        _freshness = new TopologyFreshness(node.Contact.Self.Id, node.Members, _clock.Now);
        _sweep = new PlacementSweep(node.Membership);
        _retired = new RetiredShards(node.Membership.KeepRetired);
        _content = content;
        // A node begins with what is on its disk.
        (_storedLevel, _storedNodes) = (content.RequiredLevel, content.Nodes.Length);
        _gate = gate;
        _contact = contact;
        _version = node.Topology?.Version ?? 0;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(NodeContext node, TopologyContent content, NodePeers peers, IActorRef gate, IActorRef contact) =>
        Akka.Actor.Props.Create(() => new TopologyActor(node, content, peers, gate, contact));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case TopologyKnown known: Adopt(known.Content); break;
            case TopologyCommitted committed: Adopt(committed.Content); break;
            case AddressesChanged: PublishPeers(); break;
            case TopologyRecordCommitted recordCommitted: OnRecord(recordCommitted); break;
            case TopologyProposed proposed: OnProposed(proposed); break;
            case TopologyStored stored: OnStored(stored); break;
            case Announce announce: OnAnnounce(announce); break;
            case NodeReport report: OnReport(report); break;
            case LeadershipBegan: ReportSoon(); break;
            case ReportDue: SendReport(_clock.Now); break;
            case NodeReportRequest: Sender.Tell(Report(after: 0, _led.All), Self); break;
            case AdminRequestsQueued: DequeueAdminRequests(); break;
            case AdminRequest request: OnAdminRequest(request); break;
            case AdminReply reply: OnAdminReply(reply); break;
            case ClusterEvent.IClusterDomainEvent happened: OnMemberEvent(happened); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        AkkaCluster.Get(Context.System).Subscribe(
            Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
        Timers.StartPeriodicTimer("tick", Tick.Instance, TickInterval);
        _node.MetaShard?.Tell(new SubscribeTopology(Self), Self);
        _node.Members.SetCount(_content.ShardCount);
        StartAdminRequests();
        _directory?.LeadershipBegan += OnLeadershipBegan;
        // A restart repeats the arguments of the first start, and the disk may be behind when the ActorSystem is rebuilt.
        if (_node.Topology is { } published) Adopt(published.Content);
        PublishPeers();
        Publish();
    }

    protected override void PostStop()
    {
        AkkaCluster.Get(Context.System).Unsubscribe(Self);
        StopAdminRequests();
        _directory?.LeadershipBegan -= OnLeadershipBegan;
    }

    private void OnTick()
    {
        long now = _clock.Now;
        ReviewPenalties(now);
        _node.Members.Settled.Review(_content);
        Publish();
        SendReport(now);
        _node.IsTopologyCurrent = _freshness.IsCurrent(_content, now);
        PeerMemory.Publish(_node, _content, now);
        RetryAdminRequests(now);
        StoreLevel();
        DropRetiredShards(now);
        // After a local pause, do not mark others unreachable: their reports are queued behind this tick.
        bool wasHeldUp = now - _tickedAt > HeldUpMicros;
        _tickedAt = now;
        if (!_node.LeadsMeta || wasHeldUp) _sweep.Rest();
        if (!_node.LeadsMeta) return;

        // The first topology is agreed outside the log, so the first leader logs it.
        if (_recordLsn == Lsn.None || _recordIsOutdated) Record(_content, []);
        else if (now - _sweptAt >= SweepMicros) Sweep(now);
        RaiseForClockRecords();
        ContinueRaise();
    }

    private void OnMemberEvent(ClusterEvent.IClusterDomainEvent happened)
    {
        _sweep.Presence.Note(happened);
        Publish();
        long now = _clock.Now;
        if (_node.LeadsMeta && _recordLsn != Lsn.None && !_recordIsOutdated && now - _tickedAt <= HeldUpMicros) Sweep(now);
    }

    private void OnRecord(TopologyRecordCommitted message)
    {
        _recordLsn = message.Lsn;
        try
        {
            var content = TopologyContent.Decode(message.Payload);
            _recordIsOutdated = _content.Lineage.Judge(content.Lineage) == LineageRelation.GivenUp;
            Adopt(content);
        }
        catch (WireFormatException damaged)
        {
            _log.Error("the topology record at LSN {Lsn} is damaged or from a newer build; keeping the current topology: {Cause}",
                message.Lsn, damaged.Message);
        }
    }

    private void Adopt(TopologyContent content)
    {
        if (!content.IsNewerThan(_content)) return;
        if (_node.Contact.Levels.Refusal("this node", content.RequiredLevel) is { } otherLevel)
        {
            _node.Host.Refused(otherLevel);
            return;
        }

        // With the next tick: FORGET waits until every leader has reported this epoch.
        _reportedAt = long.MinValue / 2;
        bool isRaised = content.Level > _content.Level;
        _content = content;
        _node.Members.SetCount(content.ShardCount);
        _node.Members.Settled.Review(content);
        _node.ShowClocks(content);
        _contact.Tell(new TopologyChanged(content));
        PublishPeers();
        Publish();
        if (isRaised) OnRaised();
    }

    private void OnAnnounce(Announce message)
    {
        var asker = Sender;
        Edit(content => (message.Levels ?? FeatureRange.Unsaid).Refusal(message.Node.Name, content.RequiredLevel) is { } otherLevel
            ? (otherLevel, null)
            : Admit(content, message), error =>
        {
            // Without an answer the node announces itself again.
            if (error.Length == 0) asker.Tell(new TopologyCommitted(_content), Self);
        });
    }

    /// <summary>A new node has its role from its first epoch on, so a reader never gets a vote.</summary>
    private static (string Error, TopologyContent? Changed) Admit(TopologyContent content, Announce message) =>
        message.ReadDatabases is not { } databases || content.Find(message.Node.Id) is not null ? ("", content.WithAnnounced(message.Node))
        : content.Level < FeatureLevels.ClusterState ? (AdminRules.ReadersNeedLevel, null)
        : ("", content.WithAnnounced(message.Node)!.WithRole(message.Node.Id, databases));

    private void PublishPeers()
    {
        var peers = new List<PeerAddress>(_content.Nodes.Length);
        foreach (var node in _content.Nodes) peers.Add(new PeerAddress(node.Id, node.Name, Address.Parse(_node.AddressOf(node))));
        _gate.Tell(new PeersChanged(peers));
    }

    private void Publish()
    {
        var statuses = Statuses();
        var levels = Levels();
        if (_published is { } last && ReferenceEquals(last.Content, _content) && last.Statuses.AsSpan().SequenceEqual(statuses.AsSpan())
            && last.Levels.AsSpan().SequenceEqual(levels.AsSpan()) && ReferenceEquals(last.Penalties, _penalties.All)
            && last.IsStoredAlone == (_storedNodes == 1))
            return;
        var snapshot = new TopologySnapshot(++_version, _content, statuses)
        {
            Levels = levels,
            Penalties = _penalties.All,
            IsStoredAlone = _storedNodes == 1,
        };
        _node.Topology = _published = snapshot;
        Context.System.EventStream.Publish(snapshot);
    }

    private ImmutableArray<NodeStatus> Statuses()
    {
        var cluster = AkkaCluster.Get(Context.System);
        var state = cluster.State;
        var statuses = ImmutableArray.CreateBuilder<NodeStatus>(_content.Nodes.Length);
        foreach (var node in _content.Nodes)
        {
            var status = cluster.IsUp ? NodeStatus.Down : NodeStatus.Joining;
            foreach (var member in state.Members)
            {
                if (member.Address.ToString() != node.Remote) continue;
                // Akka reports a member as unreachable if any one node cannot reach it. Until all can, it removes no downed member,
                // and so cannot admit the next process at that address.
                if (Hears(node.Id)) status = member.Status == MemberStatus.Down ? NodeStatus.Joining : StatusOf(member.Status);
                else if (!state.Unreachable.Contains(member)) status = StatusOf(member.Status);
                else status = _content.MarkOf(node.Id).AwaySince == 0 ? NodeStatus.Unreachable : NodeStatus.Down;
                break;
            }

            statuses.Add(status);
        }

        return statuses.MoveToImmutable();
    }

    private static NodeStatus StatusOf(MemberStatus status) => status switch
    {
        MemberStatus.Joining => NodeStatus.Joining,
        MemberStatus.Up or MemberStatus.WeaklyUp => NodeStatus.Up,
        MemberStatus.Leaving or MemberStatus.Exiting => NodeStatus.Leaving,
        _ => NodeStatus.Down,
    };

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }
}
