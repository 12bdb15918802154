using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Remoting;
using Cluster.Actors.Topology;
using Cluster.Actors.Wire;
using Cluster.Shards.Clocks;
using Cluster.Shards.Contracts;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Storage;

namespace Cluster.Actors.Membership;

/// <summary>
/// Discovers the node's cluster. It exchanges <see cref="ContactInfo"/> with the seed nodes and all nodes of the topology. It drives
/// <see cref="BootstrapCore"/> until there is a topology, then <see cref="JoinCore"/> to join and stay in the Akka cluster. Its path is
/// /user/node/bootstrap. It runs on the blocking dispatcher, because the core syncs its state.
/// Phases:
/// Asking: checks that the identity is free and the cluster is the right one. Ends when all have replied or the wait expires.
/// Forming: also runs the bootstrap. Ends when a topology is on disk, and a <see cref="FullStop"/> may begin if one is needed.
/// Settled: also handles the Akka join, announcements and newer topologies. Never ends.
/// </summary>
internal sealed class DiscoveryActor : UntypedActor, IWithTimers
{
    /// <summary>Other builds address this actor by its path, so the name must not change.</summary>
    public const string Name = "bootstrap";

    private const long ProbeEveryMicros = 300_000;
    private const long SettledProbeEveryMicros = 1_000_000;
    private const long AnnounceEveryMicros = 1_000_000;

    /// <summary>A new node may take the name of a node that has been unreachable for this long.</summary>
    private const long NameHeldMicros = 4_000_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(100);

    private readonly DiscoverySettings _settings;
    private readonly NodeContext _node;
    private readonly BootstrapCore _bootstrap;
    private readonly JoinCore _join;
    private readonly AkkaMembership _membership;
    private readonly ConflictLog _conflicts;
    private readonly JoinObstacles _obstacles;
    private readonly MonotonicClock _clock;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Dictionary<Guid, (ContactInfo Info, long At)> _contacts = [];
    private readonly HashSet<string> _answered = [];
    private readonly RetryGates _gates = new(Context.System);
    private readonly long _startedAt;
    private Phase _phase = Phase.Asking;
    private string _waiting = "";
    private long _probedAt = long.MinValue / 2;
    private long _announcedAt = long.MinValue / 2;
    private TopologyContent? _unstored;
    private ContactInfo? _foreign;
    private bool _ended;

    public DiscoveryActor(NodeContext node)
    {
        var settings = node.Contact;
        _node = node;
        _settings = settings;
        _clock = new MonotonicClock(node.Time);
        _bootstrap = new BootstrapCore(
            settings.Self, settings.Expect, settings.Shards, settings.Replicas, node.BootstrapStore, Guid.NewGuid, settings.Levels)
        { ReadDatabases = settings.ReadDatabases, Founding = settings.Founding, DifferencesTo = settings.DifferencesTo };
        _join = new JoinCore(settings.Self);
        _membership = new AkkaMembership(node, _join, Context.System, Self, _log);
        _conflicts = new ConflictLog(_log, _clock);
        _obstacles = new JoinObstacles(settings, node.Dials);
        _startedAt = Now;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static bool WasDialled => NodeExtension.Get(Context.System).WasDialled;

    private long Now => _clock.Now;

    private TopologyContent? Topology => _bootstrap.Committed;

    /// <summary>A folder at a new address may be a copy, and older nodes may still run. Slow peers then get more time to say so.</summary>
    private TimeSpan IdentityWait => _settings.IdentityWait * (Topology is { } own && (HasMoved(own) || FullStop.IsNeeded(own)) ? 10 : 1);

    public static Props Props(NodeContext node) =>
        Akka.Actor.Props.Create(() => new DiscoveryActor(node)).WithDispatcher("akka.actor.default-blocking-io-dispatcher");

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick: OnTick(); break;
            case ContactInfo info: OnContact(info); break;
            case NodesMoved moved: OnNodesMoved(moved); break;
            case Propose propose: OnPropose(propose); break;
            case ProposalConfirmed confirmed: OnConfirmed(confirmed); break;
            case ProposalConflict conflict: OnConflict(conflict); break;
            case AbandonProposal proposal: OnAbandon(proposal); break;
            case ProposalRefused refused: OnProposalRefused(refused); break;
            case TopologyCommitted committed: OnTopologyCommitted(committed); break;
            case TopologyChanged changed: OnTopologyChanged(changed); break;
            case TopologyRequest: OnTopologyRequest(); break;
            case Announce announce: OnAnnounce(announce); break;
            case AnnounceRefused announceRefused: OnAnnounceRefused(announceRefused); break;
            case GrantRequest request: OnGrantRequest(request); break;
            case GrantAnswer answer: OnGrantAnswer(answer); break;
            case UnauthenticatedMessage unproven: OnUnproven(unproven); break;
            case SecretRefused secretRefused: OnSecretRefused(secretRefused); break;
            default: Unhandled(message); break;
        }
    }

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer("tick", Tick.Instance, TickInterval);
        OnTick();
    }

    private void Probe(long now)
    {
        _probedAt = now;
        if (_unstored is { } content) Store(content);
        var info = OwnInfo(isAnswer: false, now);
        foreach (string remote in ContactPoints()) At(remote).Tell(info, Self);
    }

    private void OnTopologyCommitted(TopologyCommitted message)
    {
        if (_phase == Phase.Asking) return;
        if ((Topology is null || message.Content.IsNewerThan(Topology))
            && _settings.Levels.Refusal("this node", message.Content.RequiredLevel) is { } otherLevel)
        {
            Refuse(otherLevel);
        }
        else if (Topology is null)
        {
            _bootstrap.On(message);
            SettleIfCommitted();
        }
        else if (message.Content.IsNewerThan(Topology))
        {
            // Until it is settled, the node must open no shard. It then asks for this topology again.
            if (_phase == Phase.Settled) Context.Parent.Tell(new TopologyKnown(message.Content));
        }
        else if (_foreign is { } other && ForeignClusters.IsLostMemberOf(message.Content, other, Topology, _settings.Self.Remote))
        {
            Refuse(ForeignClusters.Conflict(Topology, other));
        }
    }

    /// <summary>A node that starts asks its peers for a newer topology. Only a replica in doubt relies on the stored one (S3).</summary>
    private void Store(TopologyContent content)
    {
        const string Unstored = "the topology cannot be stored";
        try
        {
            _bootstrap.Keep(content);
            _unstored = null;
            _node.Failures.Note(Unstored, cause: null);
        }
        catch (StorageFailedException e) when (e.IsTransient)
        {
            _node.Failures.Note(Unstored, e.Message);
            if (_unstored is null) _log.Warning("the new topology is not stored yet; trying again each second: {Cause}", e.Message);
            _unstored = content;
        }
    }

    private void OnGrantAnswer(GrantAnswer message)
    {
        if (_phase == Phase.Settled) _join.OnAnswer(message.Node, message.Granted, Now);
    }

    private void Report(string waiting)
    {
        if (_waiting == waiting) return;
        _waiting = waiting;
        _node.Host.Waiting(waiting);
    }

    private void End()
    {
        _ended = true;
        Timers.CancelAll();
    }

    private void OnTick()
    {
        if (_ended) return;
        long now = Now;
        if (_gates.WasClockSetBack()) _gates.Open(ContactPoints());
        if (now - _probedAt >= (_phase == Phase.Settled ? SettledProbeEveryMicros : ProbeEveryMicros)) Probe(now);

        if (_phase == Phase.Asking && HasAskedEnough(TimeSpan.FromMicroseconds(now - _startedAt)))
        {
            _phase = Phase.Forming;
            foreach (var (info, at) in _contacts.Values) _bootstrap.Heard(info, at);
        }

        if (_phase == Phase.Forming)
        {
            _bootstrap.Tick(
                now, now - _startedAt < _settings.SeedWait.TotalMicroseconds ? _settings.Seeds.FirstOrDefault(HasNotReplied) : null);
            Flush();
            bool isAlone = _bootstrap.Waiting.Length > 0 && _contacts.Count == 0;
            Report(FullStopWaiting() ?? _bootstrap.Waiting + (isAlone ? _obstacles.OfSilence(now - _startedAt, WasDialled) : ""));
            SettleIfCommitted();
        }

        if (_phase == Phase.Settled) FollowJoinRule(now);
    }

    private void OnContact(ContactInfo info)
    {
        if (_ended) return;
        long now = Now;
        if (!info.IsAnswer) Sender.Tell(OwnInfo(isAnswer: true, now), Self);
        _answered.Add(info.Node.Remote);
        if (info.Node.Id == _settings.Self.Id)
        {
            OnSameIdentity(info);
            return;
        }

        if (Topology is { } own && info.Lineage is { } theirs && own.Lineage.Judge(theirs) is not LineageRelation.Same and var kinship)
        {
            OnForeignNode(info, theirs, kinship, now);
            return;
        }

        // Checked even before this node belongs to that cluster, because it is about to join.
        if (info.Lineage is not null && LevelConflict(info) is { } otherLevel)
        {
            Refuse(otherLevel);
            return;
        }

        if (info.Node.Name == _settings.Self.Name && HasPrecedence(info) && Topology?.Find(info.Node.Id) is null)
        {
            Refuse($"the name {info.Node.Name} is in use by the running node {info.Node.Id} at {info.Node.Remote}: "
                + "give this node another cluster.node-name");
            return;
        }

        if (_obstacles.OfJoiner(info, now) is { } obstacle) _conflicts.Add(obstacle);
        _contacts[info.Node.Id] = (info, now);
        FollowAddress(info, now);
        IntroduceFounders(info, now);
        _join.Heard(info, now);
        if (_phase == Phase.Asking) return;
        _bootstrap.Heard(info, now);
        Flush();
        if (_phase == Phase.Settled && (info.TopologyEpoch, info.RequiredLevel).CompareTo((Topology!.Epoch, Topology.RequiredLevel)) > 0)
            Sender.Tell(new TopologyRequest(), Self);
    }

    private ContactInfo OwnInfo(bool isAnswer, long now)
    {
        string formed = "";
        var joined = _phase == Phase.Settled ? _membership.JoinedNodes(Topology!, out formed) : [];
        return new ContactInfo(
            isAnswer, _settings.Self, _settings.ProcessId, _settings.StartedAt, _phase == Phase.Settled, Topology?.ClusterId ?? Guid.Empty,
            _settings.Expect, _bootstrap.Sees(now), formed, joined, Topology?.Epoch ?? 0,
            Topology?.RecoveryGeneration ?? 0, Topology?.Recovery ?? Guid.Empty, _settings.Levels,
            Topology is null ? Features.FirstLevel : FullStop.LevelToTell(Topology));
    }

    private HashSet<string> ContactPoints()
    {
        var remotes = new HashSet<string>(_settings.Seeds, StringComparer.Ordinal);
        if (Topology is { } topology)
        {
            foreach (var node in topology.Nodes)
                if (node.Remote != NodeEntry.NoAddress) remotes.Add(_node.AddressOf(node));
        }

        foreach (var (_, contact) in _contacts) remotes.Add(contact.Info.Node.Remote);
        remotes.Remove(_settings.Self.Remote);
        return remotes;
    }

    private bool AllHaveReplied() => !ContactPoints().Any(HasNotReplied);

    private bool HasNotReplied(string remote) => remote != _settings.Self.Remote && !_answered.Contains(remote);

    private void OnPropose(Propose message)
    {
        if (_phase != Phase.Asking && RemoteOf(message.Proposal.Proposer, message.Proposal) is { } remote) _bootstrap.On(message, remote);
        AfterBootstrapMessage();
    }

    private void OnConfirmed(ProposalConfirmed message)
    {
        _bootstrap.On(message);
        AfterBootstrapMessage();
    }

    private void OnConflict(ProposalConflict message)
    {
        _bootstrap.On(message);
        AfterBootstrapMessage();
    }

    private void OnAbandon(AbandonProposal message)
    {
        _bootstrap.On(message, "");
        // Only the sender's actor is known, not its node.
        foreach (var (_, answer) in _bootstrap.Outbox) Sender.Tell(answer, Self);
        _bootstrap.Outbox.Clear();
    }

    private void OnProposalRefused(ProposalRefused message)
    {
        _bootstrap.On(message);
        AfterBootstrapMessage();
    }

    private void AfterBootstrapMessage()
    {
        Flush();
        SettleIfCommitted();
    }

    private string? RemoteOf(Guid node, Proposal proposal) =>
        _contacts.TryGetValue(node, out var contact) ? contact.Info.Node.Remote : proposal.Content.Find(node)?.Remote;

    private void SettleIfCommitted()
    {
        if (_ended || _phase != Phase.Forming || Topology is null || FullStopWaiting() is not null) return;
        Store(FullStop.Required(Topology));
        if (Topology.RequiredLevel < Features.BaseLevel) return;
        _phase = Phase.Settled;
        Report("");
        Context.Parent.Tell(new TopologyKnown(Topology));
    }

    private string? FullStopWaiting() => Topology is { } own
        ? FullStop.Waiting(own, _settings.Self.Id, [.. _contacts.Values.Select(contact => contact.Info)])
        : null;

    private void Flush()
    {
        foreach (var (remote, message) in _bootstrap.Outbox)
            if (remote.Length > 0) At(remote).Tell(message, Self);
        _bootstrap.Outbox.Clear();
    }

    private void OnTopologyRequest()
    {
        if (!_ended && Topology is { } topology) Sender.Tell(new TopologyCommitted(topology), Self);
    }

    /// <summary>Stores the topology actor's newer topology for the next start.</summary>
    private void OnTopologyChanged(TopologyChanged message)
    {
        Store(message.Content);
        Sender.Tell(new TopologyStored(Topology!.RequiredLevel, Topology.Nodes.Length), Self);
    }

    /// <summary>The meta shard's leader resolves name conflicts, by whether the current holder is reachable.</summary>
    private void OnAnnounce(Announce message)
    {
        if (_phase != Phase.Settled || message.ClusterId != Topology!.ClusterId) return;
        if (Topology.HasLeft(message.Node.Id))
        {
            Sender.Tell(new AnnounceRefused($"node {message.Node.Id} was permanently removed from the cluster, and its id cannot be "
                + "reused: move its data folder away and start with an empty one, as a new node"), Self);
            return;
        }

        if ((message.Levels ?? FeatureRange.Unsaid).Refusal(message.Node.Name, Topology.RequiredLevel) is { } tooOld)
        {
            Sender.Tell(new AnnounceRefused(tooOld), Self);
            return;
        }

        if (Topology.Find(message.Node.Id) == message.Node)
        {
            Sender.Tell(new TopologyCommitted(Topology), Self);
            return;
        }

        var leader = _node.Shards?.Directory[ShardId.Meta].Leadership.Leader;
        if (leader is null) return;
        if (leader != _settings.Self.Id)
        {
            if (Topology.Find(leader.Value) is { } node && !message.Forwarded)
                At(_node.AddressOf(node)).Tell(message with { Forwarded = true }, Sender);
            return;
        }

        if (MayBeCopy(message.Node)) return;
        long now = Now;
        foreach (var holder in Topology.Nodes)
        {
            if (holder.Name != message.Node.Name || holder.Id == message.Node.Id) continue;
            // A holder that runs under another name now has given this one up. One whose address the new node has does not run.
            bool holds = holder.Id == _settings.Self.Id
                ? _settings.Self.Name == holder.Name
                : _contacts.TryGetValue(holder.Id, out var contact) && now - contact.At <= NameHeldMicros
                    && contact.Info.Node.Name == holder.Name && contact.Info.Node.Remote != message.Node.Remote;
            if (!holds) continue;
            Sender.Tell(new AnnounceRefused($"the name {holder.Name} is in use by the running node {holder.Id} at {holder.Remote}: "
                + "give this node another cluster.node-name"), Self);
            return;
        }

        Context.ActorSelection($"/user/node/{TopologyActor.Name}").Tell(message, Sender);
    }

    private void OnAnnounceRefused(AnnounceRefused message)
    {
        if (Topology?.Find(_settings.Self.Id) is null) Refuse(message.Text);
        else _log.Error("the cluster rejected this node's announcement: {Cause}", message.Text);
    }

    private void FollowJoinRule(long now)
    {
        // A member that leaves is not Up any more, and would join again.
        if (CoordinatedShutdown.Get(Context.System).ShutdownReason is not null) return;
        AnnounceIfMoved(now);
        if (_membership.Follow(Topology!, now, At)) return;
        End();
        _node.Host.RebuildNeeded("the other nodes are in an Akka cluster that does not include this node");
    }

    /// <summary>Announces this node if its name or addresses differ from the topology.</summary>
    private void AnnounceIfMoved(long now)
    {
        if (Topology!.Find(_settings.Self.Id) == _settings.Self || now - _announcedAt < AnnounceEveryMicros) return;
        _announcedAt = now;
        var message = new Announce(_settings.Self, Topology.ClusterId, Forwarded: false, _settings.Levels);
        if (_node.LeadsMeta) Self.Tell(message, Self);
        else
            foreach (string remote in ContactPoints()) At(remote).Tell(message, Self);
    }

    private void OnGrantRequest(GrantRequest message)
    {
        if (_phase != Phase.Settled || Topology!.Find(message.Candidate) is null) return;
        long now = Now;
        _membership.JoinedNodes(Topology, out string formed);
        if (formed.Length == 0) formed = _join.FormedElsewhere(Topology, now);
        Sender.Tell(new GrantAnswer(_settings.Self.Id, _join.OnRequest(message.Candidate, formed, now), formed), Self);
    }

    private ActorSelection At(string remote) => Context.ActorSelection($"{_node.InOwnScheme(remote)}/user/node/{Name}");

    private void Refuse(string line)
    {
        if (_ended) return;
        End();
        _node.Host.Refused(line);
    }

    /// <summary>
    /// Nodes pass on addresses that no topology lists, so one correct seed node is enough. A second-hand address is only probed: links use
    /// only the address that a node reports itself.
    /// </summary>
    private void FollowAddress(ContactInfo info, long now)
    {
        if (Topology is not { } topology || info.Lineage is null) return;
        if (topology.Find(info.Node.Id) is { } listed && _node.Addresses.Heard(listed, info.Node.Remote, now))
        {
            _log.Info("{Node} is now at {Address}", listed.Name, info.Node.Remote);
            // A topology actor that starts later reads the addresses by itself.
            Context.ActorSelection($"/user/node/{TopologyActor.Name}").Tell(AddressesChanged.Instance, Self);
        }

        if (info.IsAnswer) return;
        var moved = topology.Nodes.Where(node => node.Id != info.Node.Id && _node.Addresses.RemoteOf(node) != node.Remote);
        if (moved.Select(_node.Addresses.RemoteOf).ToImmutableArray() is { IsEmpty: false } remotes)
            Sender.Tell(new NodesMoved(remotes), Self);
    }

    /// <summary>
    /// M3 needs the founders to see each other, even if each knows only this node. Only a fellow founder introduces them, because they
    /// need its confirmation. A node that knows of a cluster names a member instead.
    /// </summary>
    private void IntroduceFounders(ContactInfo info, long now)
    {
        if (Topology is not null || info.IsAnswer || info.Lineage is not null) return;
        if (_bootstrap.KnownMember is { } member)
        {
            Sender.Tell(new NodesMoved([member.Node.Remote]), Self);
            return;
        }

        if (info.Expect == 0 || info.Expect != _settings.Expect) return;
        var others = _contacts.Values
            .Where(other => now - other.At <= BootstrapCore.SeenMicros && other.Info.Lineage is null && other.Info.Expect == info.Expect)
            .Where(other => other.Info.Node.Id != info.Node.Id && !info.Sees.Contains(other.Info.Node.Id));
        if (others.Select(other => other.Info.Node.Remote).ToImmutableArray() is { IsEmpty: false } remotes)
            Sender.Tell(new NodesMoved(remotes), Self);
    }

    private void OnNodesMoved(NodesMoved message)
    {
        if (_ended) return;
        foreach (string remote in message.Remotes.Take(Topology?.Nodes.Length ?? Math.Max(1, _settings.Expect)).Except(ContactPoints()))
            if (remote != _settings.Self.Remote) At(remote).Tell(OwnInfo(isAnswer: false, Now), Self);
    }

    private bool HasAskedEnough(TimeSpan waited) => (AllHaveReplied() || waited >= IdentityWait)
        && (Topology is not null || _contacts.Values.Any(contact => contact.Info.Lineage is not null)
            || waited >= _settings.ListenWait(WasDialled, hasContact: _contacts.Count > 0));

    /// <summary>A member that has really moved announces itself again once its old address has stayed silent.</summary>
    private bool MayBeCopy(NodeEntry announced) => Topology!.Find(announced.Id) is { } listed
        && announced.Remote != (listed.Id == _settings.Self.Id ? _settings.Self.Remote : _node.Addresses.RemoteOf(listed));

    private bool HasMoved(TopologyContent own) =>
        own.Find(_settings.Self.Id)?.Remote is { } old && old != NodeEntry.NoAddress && old != _settings.Self.Remote;

    private string? LevelConflict(ContactInfo member) =>
        _settings.Levels.RefusalOfOlder("this node", member.RequiredLevel) ?? FullStop.Refusal(_settings.Levels, Topology, member);

    private void OnSameIdentity(ContactInfo info)
    {
        if (info.ProcessId == _settings.ProcessId || !HasPrecedence(info)) return;
        Refuse($"node {info.Node.Id} already runs at {info.Node.Remote} (name {info.Node.Name}): this data folder is a copy of its folder. "
            + "A new node must start with an empty folder");
    }

    /// <summary>Handles a node of another lineage. Only its existence is acted on.</summary>
    private void OnForeignNode(ContactInfo info, ClusterLineage theirs, LineageRelation kinship, long now)
    {
        var own = Topology!.Lineage;
        switch (kinship)
        {
            case LineageRelation.OtherCluster:
                bool yields = info.Established && HasPrecedence(info) && !SeesMajority(now);
                if (yields && !ForeignClusters.MayBeLostMember(Topology, info)) Refuse(ForeignClusters.Conflict(Topology, info));
                else _conflicts.Add(ForeignClusters.Conflict(Topology, info));
                _foreign = info;
                if (Topology.Nodes.Length == 1) Sender.Tell(new TopologyRequest(), Self);
                break;
            case LineageRelation.Superseded:
                RememberGivenUp(theirs);
                Refuse(BootstrapState.GivenUpText(own, theirs, _settings.DataFolder));
                break;
            default:
                _conflicts.OfRecovery(info.Node, own, theirs, kinship);
                break;
        }
    }

    /// <summary>The node must stop even if its disk takes nothing at all.</summary>
    private void RememberGivenUp(ClusterLineage newer)
    {
        try
        {
            _bootstrap.GivenUpBy(newer);
        }
        catch (StorageException e)
        {
            _log.Error("this node cannot record that it was given up: {Cause}", e.Message);
        }
    }

    private void OnUnproven(UnauthenticatedMessage message)
    {
        Sender.Tell(new SecretRefused(message.Problem), Self);
        LogSecretConflict(message.Problem, ownIsSender: false);
        _node.DialledWithOtherSecrets($"{Sender.Path.Address.Host}");
    }

    private void OnSecretRefused(SecretRefused message) => LogSecretConflict(message.Problem, ownIsSender: true);

    /// <summary>Both sides detect the mismatch, possibly twice. Each logs it once.</summary>
    private void LogSecretConflict(SecretProblem problem, bool ownIsSender)
    {
        var other = Sender.Path.Address;
        // While its other messages pass, this one was damaged on the line. After a change of secrets none passes, and they keep coming.
        if (_contacts.Values.Any(contact => contact.Info.Node.Remote == other.ToString() && Now - contact.At < 2 * SettledProbeEveryMicros))
            return;
        _conflicts.OfSecrets(other, problem, ownIsSender);
    }

    /// <summary>
    /// Whether the other process wins a conflict. An established node beats a starting one. Otherwise the earlier start wins.
    /// </summary>
    private bool HasPrecedence(ContactInfo other) => (other.Established, _phase == Phase.Settled) switch
    {
        (true, false) => true,
        (false, true) => false,
        _ => (other.StartedAt, other.ProcessId).CompareTo((_settings.StartedAt, _settings.ProcessId)) < 0,
    };

    private bool SeesMajority(long now)
    {
        int seen = 1;
        foreach (var node in Topology!.Nodes)
            if (_contacts.TryGetValue(node.Id, out var contact) && now - contact.At <= BootstrapCore.SeenMicros) seen++;
        return seen > 1 && seen * 2 > Topology.Nodes.Length;
    }

    private enum Phase
    {
        Asking,
        Forming,
        Settled,
    }

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }
}
