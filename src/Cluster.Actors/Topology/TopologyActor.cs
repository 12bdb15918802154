using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Cluster.Actors.Archive;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Remoting;
using Cluster.Actors.Slots;
using Cluster.Platform.Memory;
using Cluster.Shards.Batches;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Resharding;
using Cluster.Shards.Slots;
using Cluster.Shards.Status;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;
using Cluster.Shards.Wire;
using Cluster.Storage.Records;

namespace Cluster.Actors.Topology;

using AkkaCluster = Akka.Cluster.Cluster;

/// <summary>
/// Maintains the node's view of the cluster (/user/node/topology). It takes topologies from the meta shard or from peers, adds the Akka
/// member status, and publishes immutable snapshots to the context, the links and the event stream. On the meta shard's leader it also
/// applies announcements, Akka.Cluster's events, administrative requests and the planner's relocations.
/// Invariants:
/// T1 A topology is adopted only if its epoch is newer.
/// T2 A proposal names the latest committed record, so it fails rather than overwrite an unseen change.
/// T3 A node publishes an administrative change before it replies OK to its client.
/// A restart keeps only the published topology.
/// </summary>
internal sealed class TopologyActor : UntypedActor, IWithTimers
{
    public const string Name = "topology";

    /// <summary>A gap this long between ticks means that this process was paused.</summary>
    private const long HeldUpMicros = 1_500_000;

    private const long SweepMicros = 1_000_000;
    private const long ReportMicros = 1_000_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The elections of one failover share a report.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromMilliseconds(10);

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

    private readonly PlacementSweep _sweep;
    private readonly List<PendingEdit> _edits = [];
    private bool _proposing;
    private long _sweptAt;
    private readonly IActorRef _self = Context.Self;
    private readonly ShardDirectory? _directory;
    private readonly NodePeers _peers;
    private readonly MonotonicClock _clock;
    private readonly LedShards _led;
    private readonly LeaderPenalties _penalties;
    private readonly RemotingTls? _tls = Context.System.Settings.Setup.Get<RemotingTls>().GetOrElse(null!);
    private long _reportedAt = long.MinValue / 2;
    private string? _replicas;

    /// <summary>What the topology on this node's disk requires.</summary>
    private int _storedLevel;

    private int _storedNodes;
    private readonly RetiredShards _retired;
    private readonly AdminRequests _requests;
    private ChildCopies? _copies;

    public TopologyActor(NodeContext node, TopologyContent content, NodePeers peers, IActorRef gate, IActorRef contact)
    {
        _node = node;
        _peers = peers;
        _directory = node.Shards?.Directory;
        _clock = new MonotonicClock(node.Time);
        _led = new LedShards(node.Contact.Self.Id, node.Members.VersionOf(node.Contact.Self.Id));
        _penalties = new LeaderPenalties(node.Contact.Self.Id, node.Members);
        _freshness = new TopologyFreshness(node.Contact.Self.Id, node.Members);
        _sweep = new PlacementSweep(node.Membership);
        _retired = new RetiredShards(node.Membership.KeepRetired);
        _content = content;
        // A node begins with what is on its disk.
        (_storedLevel, _storedNodes) = (content.RequiredLevel, content.Nodes.Length);
        _requests = new AdminRequests(
            node, _clock, () => _content, () => _self.Tell(AdminRequestsQueued.Instance, ActorRefs.NoSender), TrySend);
        _gate = gate;
        _contact = contact;
        _version = node.Topology?.Version ?? 0;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private NodeEntry? MetaLeader => _node.Members[ShardId.Meta].Leader is { } leader ? _content.Find(leader) : null;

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
            case AdminRequestsQueued: _requests.Dequeue(); break;
            case AdminRequest request: OnAdminRequest(request); break;
            case AdminReply reply: _requests.OnReply(reply); break;
            case ClusterEvent.IClusterDomainEvent happened: OnMemberEvent(happened); break;
            case ArchiveTimeWanted: _node.Shards?.Archive?.Scheduler?.Forward(message); break;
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
        _requests.Start();
        _directory?.LeadershipBegan += OnLeadershipBegan;
        // A restart repeats the arguments of the first start, and the disk may be behind when the ActorSystem is rebuilt.
        if (_node.Topology is { } published) Adopt(published.Content);
        PublishPeers();
        Publish();
    }

    protected override void PostStop()
    {
        AkkaCluster.Get(Context.System).Unsubscribe(Self);
        _requests.Stop();
        _directory?.LeadershipBegan -= OnLeadershipBegan;
    }

    private void OnRecord(TopologyRecordCommitted message)
    {
        const string Unreadable = "the newest topology record cannot be read";
        _recordLsn = message.Lsn;
        try
        {
            var content = FullStop.Required(TopologyContent.Decode(message.Payload));
            _recordIsOutdated = _content.Lineage.Judge(content.Lineage) == LineageRelation.GivenUp;
            _node.Failures.Note(Unreadable, cause: null);
            Adopt(content);
        }
        catch (WireFormatException damaged)
        {
            _node.Failures.Note(Unreadable, damaged.Message);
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
        _node.Members.Follow(content.Map);
        _node.Members.Settled.Review(content);
        _node.ShowClocks(content);
        _contact.Tell(new TopologyChanged(content));
        PublishPeers();
        Publish();
        if (isRaised) OnRaised();
    }

    private void Sweep(long now)
    {
        _sweptAt = now;
        if (_proposing) return;
        var swept = _sweep.Next(_content, _node.Members, now, _node.Clocks.Hybrid.Now);
        if ((AgreeOnSlotLimits(swept ?? _content, now) ?? swept) is not { } next) return;
        LogChanges(next);
        Record(next with { Epoch = _content.Epoch + 1 }, []);
    }

    private void Record(TopologyContent content, List<PendingEdit> edits)
    {
        if (_proposing || _node.MetaShard is not { } meta) return;
        _proposing = true;
        meta.Tell(new ProposeTopology(_recordLsn, content.Encode(), (content, edits)), Self);
    }

    private void OnProposed(TopologyProposed message)
    {
        _proposing = false;
        var (content, edits) = ((TopologyContent, List<PendingEdit>))message.Tag;
        bool committed = message.Outcome == TopologyProposal.Committed;
        if (committed)
        {
            if (message.Lsn > _recordLsn) (_recordLsn, _recordIsOutdated) = (message.Lsn, false);
            Adopt(content);
            PushToOthers();
        }

        foreach (var edit in edits) edit.Done(committed ? "" : PeerErrors.MetaLeaderChanged);
        NextRecord();
    }

    private void OnStored(TopologyStored message)
    {
        _storedNodes = message.Nodes;
        Publish();
        if (message.RequiredLevel <= _storedLevel) return;
        _storedLevel = message.RequiredLevel;
        // Report immediately, because the raise waits for the last node.
        _reportedAt = long.MinValue / 2;
        SendReport(_clock.Now);
        ContinueRaise();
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
        _requests.Retry(now);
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
        ContinueRaise();
    }

    private void OnMemberEvent(ClusterEvent.IClusterDomainEvent happened)
    {
        _sweep.Presence.Note(happened);
        Publish();
        long now = _clock.Now;
        if (_node.LeadsMeta && _recordLsn != Lsn.None && !_recordIsOutdated && now - _tickedAt <= HeldUpMicros) Sweep(now);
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

    /// <summary>
    /// On the meta shard's leader. Queued edits are applied in order to the latest committed topology, and logged as one record (T2). If
    /// leadership is lost, callers get TRYAGAIN, so every edit must be idempotent.
    /// </summary>
    private void Edit(Func<TopologyContent, (string Error, TopologyContent? Changed)> change, Action<string> done)
    {
        if (!_node.LeadsMeta)
        {
            done(PeerErrors.MetaLeaderChanged);
            return;
        }

        _edits.Add(new PendingEdit(change, done));
        NextRecord();
    }

    private TopologyContent? AgreeOnSlotLimits(TopologyContent content, long now)
    {
        var summaries = content.Nodes.Select(node =>
            node.Id == _node.Contact.Self.Id ? _node.Shards?.SlotPolicies.Summary : _node.Members.RecentReportOf(node.Id, now)?.Slots);
        return content.WithSlotDefaults(SlotDefaults.Agree(content.SlotDefaults, [.. summaries.Select(summary => summary?.Own)]));
    }

    private void NextRecord()
    {
        if (_proposing || _edits.Count == 0 || _recordLsn == Lsn.None || _recordIsOutdated) return;
        var content = _content;
        var under = new List<PendingEdit>();
        foreach (var edit in _edits)
        {
            var (error, changed) = edit.Change(content);
            if (error.Length > 0 || (changed is null && ReferenceEquals(content, _content))) edit.Done(error);
            else
            {
                content = changed ?? content;
                under.Add(edit);
            }
        }

        _edits.Clear();
        if (under.Count > 0) Record(content with { Epoch = _content.Epoch + 1 }, under);
    }

    /// <summary>Pushes the topology to nodes without a meta replica. They would otherwise learn it only at their next contact.</summary>
    private void PushToOthers()
    {
        var members = _node.Members[ShardId.Meta];
        foreach (var node in _content.Nodes)
            if (node.Id != _node.Contact.Self.Id && !members.Voters.Contains(node.Id)) Push(node);
    }

    private void Push(NodeEntry node) =>
        Context.ActorSelection($"{_node.AddressOf(node)}/user/node/{DiscoveryActor.Name}")
            .Tell(new TopologyCommitted(_content), Self);

    private void LogChanges(TopologyContent next)
    {
        foreach (var node in next.Nodes)
        {
            var (before, after) = (_content.MarkOf(node.Id), next.MarkOf(node.Id));
            if (before.Presence != after.Presence)
                _log.Info("epoch {Epoch} marks node {Node} as {Presence}",
                    _content.Epoch + 1, node.Name, after.Presence.ToString().ToLowerInvariant());
            if (before.AwaySince == 0 && after.AwaySince != 0) LogAway(next, node);
            else if (before.AwaySince != 0 && after.AwaySince == 0) _log.Info("node {Node} has returned", node.Name);
        }

        int relocated = 0;
        for (int shard = ShardId.Meta; shard < next.ShardCount; shard++)
            if (!next.PlacementOf(shard).SequenceEqual(_content.PlacementOf(shard))) relocated++;
        if (relocated > 0) _log.Info("the placement of {Shards} shards has changed; CLUSTER PLACEMENT shows the progress", relocated);
    }

    private void LogAway(TopologyContent next, NodeEntry node)
    {
        if (next.IsReader(node.Id)) _log.Warning("reader {Node} is unreachable", node.Name);
        else
            _log.Warning("node {Node} is unreachable: unless it returns within {ReplaceAfter}, "
                + "its replicas are re-created on other nodes. CLUSTER REPLACE {Argument} starts that now",
                node.Name, _node.Membership.ReplaceAfter, node.Name);
    }

    private bool Hears(Guid node) => node == _node.Contact.Self.Id || _node.Members.IsHere(node, _clock.Now);

    private void ReviewPenalties(long now)
    {
        var cutBefore = _penalties.Cut;
        bool isNews = _penalties.Review(_content, _tls?.IsRefused() == true || _node.IsDiskUnfit(), now);
        _node.CutLinks = _penalties.Cut;
        if (!isNews) return;
        _reportedAt = long.MinValue / 2;
        foreach (var node in _content.Nodes)
            if (_penalties.Cut.Contains(node.Id) && !cutBefore.Contains(node.Id))
                _log.Warning("{Node} runs, but has no link with this node: leaders move to nodes that reach both", node.Name);
    }

    private void OnLeadershipBegan() => _self.Tell(new LeadershipBegan(), ActorRefs.NoSender);

    /// <summary>Nodes without a replica must register their waiters before the new leader serves any (C26).</summary>
    private void ReportSoon()
    {
        if (!Timers.IsTimerActive("report")) Timers.StartSingleTimer("report", new ReportDue(), ReportDelay);
    }

    private void SendReport(long now)
    {
        if (_node.Shards is not { } shards) return;
        long before = _led.Version;
        var changes = _led.Refresh(shards.Directory);
        string replicas = _node.Replicas.Read(shards, now);
        if (changes.IsEmpty && replicas == _replicas && now - _reportedAt < ReportMicros) return;
        (_reportedAt, _replicas) = (now, replicas);
        var report = Report(before, changes);
        if (!_node.Members.Take(report, now, OnMembersChanged)) _node.Members.Take(Report(after: 0, _led.All), now, OnMembersChanged);
        foreach (var node in _content.Nodes)
            if (node.Id != _node.Contact.Self.Id) At(node).Tell(report, Self);
    }

    private NodeReport Report(long after, ImmutableArray<LedShard> shards) => new(
        _node.Contact.Self.Id, _node.Contact.ProcessId, _content.Epoch, after, _led.Version, shards, _node.Contact.Levels, _storedLevel,
        _penalties.Own, _penalties.Unheard, MemoryReport.Of(MemoryBudget.OfProcess, _directory, _node.SpareDiskBytes()),
        _node.Shards?.SlotPolicies.Summary)
    {
        Replicas = _replicas,
        Settled = _node.Members.Settled.Leaderless(_content, Hears),
        Combined = _directory?.Combined.Report(_clock.Now),
        WatchedSeconds = _directory?.Combined.WatchedSeconds(_clock.Now),
    };

    private void OnReport(NodeReport report)
    {
        if (_content.Find(report.Node) is not { } node || NodeAddresses.IsElsewhere(Sender, Address.Parse(_node.AddressOf(node)))) return;
        if (!_node.Members.Admit(report, _content, _clock.Now)) return;
        if (!_node.Members.Take(report, _clock.Now, OnMembersChanged)) Sender.Tell(new NodeReportRequest(), Self);
        _node.Members.Settled.Take(_content, report);
        ContinueRaise();
        if (report.Slots is { } slots) _node.SlotManager?.Tell(new PeerSlots(node.Id, slots, At(node, SlotManager.Name)));
        if (report.Epoch < _content.Epoch && _node.LeadsMeta && !_node.Members[ShardId.Meta].Voters.Contains(report.Node)) Push(node);
    }

    /// <summary>Reports are the only way for a node without a replica to learn the leader.</summary>
    private void OnMembersChanged(int shard, ShardMembers members)
    {
        if (members.Leader is { } leader && _node.Shards?.Directory is { } cells && shard < cells.Shards && !cells[shard].HasLocalReplica)
            _peers.ShardActor(shard)?.Tell(new ShardLedElsewhere(leader, members.Term), ActorRefs.NoSender);
    }

    private ActorSelection At(NodeEntry node, string actor = Name) => Context.ActorSelection($"{_node.AddressOf(node)}/user/node/{actor}");

    /// <summary>Null unless the node is reachable.</summary>
    private NodeLevels? LevelsOf(Guid node) => _node.Members.IsHere(node, _clock.Now) ? _node.Members.LevelsOf(node) : null;

    /// <summary>The first request may have been lost with an actor that failed on a full disk.</summary>
    private void StoreLevel()
    {
        if (_storedLevel < _content.RequiredLevel || _storedNodes < _content.Nodes.Length)
            _contact.Tell(new TopologyChanged(_content), Self);
    }

    /// <summary>
    /// A request makes the next level required, each node stores and reports that, and only then does the leader enable it. So no node can
    /// restart with a build that cannot read the new formats (docs/design/membership.md#feature-levels).
    /// </summary>
    private void ContinueRaise()
    {
        // A stored level is permanent, so reachability does not matter here.
        if (_content.IsBeingRaised && _node.LeadsMeta && !_proposing && LevelRules.Finish(_content, _node.Members.LevelsOf) is not null)
            Edit(content => ("", LevelRules.Finish(content, _node.Members.LevelsOf)), static _ => { });
    }

    private void OnRaised()
    {
        _log.Info("the cluster is at feature level {Level}: builds that do not support it are now rejected", _content.Level);
        _requests.AskAgain();
    }

    private ImmutableArray<FeatureRange?> Levels()
    {
        var levels = ImmutableArray.CreateBuilder<FeatureRange?>(_content.Nodes.Length);
        foreach (var node in _content.Nodes) levels.Add(LevelsOf(node.Id)?.Range);
        return levels.MoveToImmutable();
    }

    /// <summary>Nobody waits for the replies. The orders are repeated until the topology shows their effect.</summary>
    private void DropRetiredShards(long now)
    {
        if (_content.Layout is not { } layout || _directory is null) return;
        _copies ??= new ChildCopies(_node.Shards!.Router);
        foreach (int shard in _retired.Unneeded(layout, _directory, now, _node.Clocks.Hybrid.Now).Where(_copies.AreDurable))
            if (MetaLeader is { } node)
                At(node).Tell(new AdminRequest(_requests.NextNumber(), AdminOperation.DropShard, Guid.Empty, shard), Self);
    }

    private bool TrySend(AdminRequest order)
    {
        if (_node.LeadsMeta) OnAdminRequest(order);
        else if (MetaLeader is { } node && Hears(node.Id)) At(node).Tell(order, Self);
        else return false;
        return true;
    }

    private void OnAdminRequest(AdminRequest order)
    {
        var asker = _requests.IsOwn(order) ? Self : Sender;
        Edit(
            content => order switch
            {
                { Verb: AdminOperation.RaiseLevel } => LevelRules.Begin(content, LevelsOf),
                { Verb: AdminOperation.Snapshot } => ("", content with { SnapshotOrderedAt = _node.Clocks.Hybrid.Now }),
                { Change: { } change } when _node.EditSharedConfig is { } edit => edit(content, order.Node, change),
                { Verb: >= AdminOperation.MoveFinished and <= AdminOperation.DropShard and not AdminOperation.PreviewMove } =>
                    MoveRules.Apply(content, order, node => _node.Members.IsHere(node, _clock.Now), _node.Clocks.Hybrid.Now),
                _ => AdminRules.Apply(content, order, node => _node.Members.IsHere(node, _clock.Now), _node.Members),
            },
            error => Reply(asker, order, error));
    }

    /// <summary>The asker's own meta replica may learn of the commit later, so the topology goes ahead of the reply (T3).</summary>
    private void Reply(IActorRef asker, AdminRequest order, string error)
    {
        if (error.Length == 0)
        {
            asker.Tell(new TopologyCommitted(_content), Self);
            if (order.Verb == AdminOperation.RaiseLevel && _content.IsBeingRaised) error = LevelRules.WaitingText(_content, LevelsOf);
        }

        asker.Tell(new AdminReply(order.Number, error), Self);
    }

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }

    /// <param name="Change">Returns the next topology, null for no change, or an error.</param>
    /// <param name="Done">Called once, with an error or, after the commit, an empty string.</param>
    private sealed record PendingEdit(Func<TopologyContent, (string Error, TopologyContent? Changed)> Change, Action<string> Done);

    private sealed class LeadershipBegan : IDeadLetterSuppression;

    private sealed class ReportDue;

    private sealed class AdminRequestsQueued : IDeadLetterSuppression
    {
        public static readonly AdminRequestsQueued Instance = new();
    }
}
