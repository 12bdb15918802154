using System.Collections.Immutable;
using Cluster.Actors.Membership;
using Cluster.Actors.Topology;
using Cluster.Platform.Memory;
using Cluster.Shards.Slots;
using Cluster.Shards.Topology.Bootstrap;
using Cluster.Shards.Topology.Moves;
using Cluster.Shards.Topology.Placement;
using Cluster.Shards.Topology.Reports;

namespace Cluster.Simulation.Scale;

/// <summary>
/// Replaces <see cref="TopologyActor"/>, and <see cref="DiscoveryActor"/> once it is settled. It sends their messages at their intervals.
/// The product decides: its reports, penalties, marks and planner, and the records of a real meta shard.
/// </summary>
internal sealed class TopologyModel(ScaleWorld world, ScaleNode node, TopologyContent first) : IShardMailbox
{
    private const long ReportMicros = 1_000_000, ReportDelayMicros = 10_000, SweepMicros = 1_000_000;

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(500), ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly SlotSummary Slots = new(0, new SlotDefaults(new SetSlotLimits(0, 0, 0), SlotLimitsOrigin.Configuration));

    private readonly LedShards _led = new(node.Id);
    private readonly PlacementSweep _sweep = new(ScaleWorld.Membership);
    private ScaleNode[] _others = [];
    private (Sized Probe, Sized Answer) _contact;
    private Lsn _recordLsn = Lsn.None;
    private long _reportedAt;
    private long _sweptAt;
    private bool _isProposing;
    private bool _isReportDue;

    public TopologyContent Content { get; private set; } = first;

    public TopologySnapshot Snapshot { get; private set; } = null!;

    public ShardMembersMap Members { get; } = new();

    public PresenceMarks Presence => _sweep.Presence;

    public bool LeadsMeta => node.Directory[ShardId.Meta].Leadership.Leader == node.Id;

    private LeaderPenalties Penalties => field ??= new LeaderPenalties(node.Id, Members);

    private long Now => node.Machine.Now;

    public void Start()
    {
        Follow();
        node.ShardOf(ShardId.Meta).Host.Meta!.Subscribe(this);
        node.Directory.LeadershipBegan += ReportSoon;
        node.Machine.Every(TickInterval, Tick);
        node.Machine.Every(ProbeInterval, () => Broadcast(_contact.Probe));
    }

    /// <summary>From the meta shard.</summary>
    public void Post(object message) => node.Machine.After(5, () => Receive(node, message));

    public void Receive(ScaleNode from, object message)
    {
        switch (message)
        {
            case ContactInfo contact:
                if (!contact.IsAnswer)
                    world.Network.Send(node, from, _contact.Answer);
                if (contact.TopologyEpoch > Content.Epoch)
                    world.Network.Send(node, from, new TopologyRequest());
                break;
            case NodeReport report:
                Take(from, report);
                break;
            case NodeReportRequest:
                world.Network.Send(node, from, Report(after: 0, _led.All));
                break;
            case TopologyRequest:
                Push(from);
                break;
            case TopologyCommitted pushed:
                Adopt(pushed.Content);
                break;
            case TopologyRecordCommitted record:
                _recordLsn = record.Lsn;
                Adopt(TopologyContent.Decode(record.Payload));
                break;
            case TopologyProposed proposed:
                Proposed(proposed);
                break;
            case Announce announce:
                Edit(Content.WithAnnounced(announce.Node));
                break;
            case AdminRequest order:
                var (error, changed) = MoveRules.Apply(Content, order, other => Members.IsHere(other, Now), node.Clocks.Hybrid.Now);
                if (error.Length > 0)
                    world.Fail(error);
                Edit(changed);
                break;
        }
    }

    private void Tick()
    {
        if (Penalties.Review(Content, isImpaired: false, Now))
            _reportedAt = 0;
        Publish();
        SendReport();
        if (!LeadsMeta)
            _sweep.Rest();
        else if (_recordLsn == Lsn.None)
            Record(Content);
        else if (Now - _sweptAt >= SweepMicros)
            Sweep();
    }

    private void Sweep()
    {
        _sweptAt = Now;
        if (!_isProposing && _sweep.Next(Content, Members, Now, node.Clocks.Hybrid.Now) is { } next)
            Edit(next);
    }

    /// <summary>An order that meets another proposal is lost, and the run then does not converge.</summary>
    private void Edit(TopologyContent? changed)
    {
        if (changed is not null)
            Record(changed with { Epoch = Content.Epoch + 1 });
    }

    private void Record(TopologyContent content)
    {
        if (_isProposing)
            return;
        _isProposing = true;
        node.ShardOf(ShardId.Meta).Post(new ShardRequest(new ProposeTopology(_recordLsn, content.Encode(), content), this));
    }

    private void Proposed(TopologyProposed proposed)
    {
        _isProposing = false;
        if (proposed.Outcome != TopologyProposal.Committed)
            return;
        _recordLsn = proposed.Lsn > _recordLsn ? proposed.Lsn : _recordLsn;
        Adopt((TopologyContent)proposed.Tag);
        foreach (var other in _others.Where(other => !Members[ShardId.Meta].Voters.Contains(other.Id)))
            Push(other);
    }

    private void Push(ScaleNode other) => world.Network.Send(node, other, world.Network.Measure(Content));

    private void Adopt(TopologyContent content)
    {
        if (!content.IsNewerThan(Content))
            return;
        (Content, _reportedAt) = (content, 0);
        world.Adopted(content.Epoch);
        Follow();
    }

    private void Follow()
    {
        ImmutableArray<Guid> all = [.. Content.Nodes.Select(static entry => entry.Id)];
        _others = [.. all.Select(world.NodeOf).Where(other => other != node)];
        var probe = new ContactInfo(
            IsAnswer: false, node.Entry, node.ProcessId, 0, Established: true, Content.ClusterId, 0, [node.Id], node.Entry.Remote, all,
            Content.Epoch, Levels: FeatureRange.OfThisBuild, RequiredLevel: Content.RequiredLevel);
        _contact = (world.Network.Measure(probe), world.Network.Measure(probe with { IsAnswer = true }));
        Members.SetCount(Content.ShardCount);
        Publish();
        node.Follow(Content);
    }

    /// <summary>A node that is heard counts as a member of the Akka cluster.</summary>
    private void Publish()
    {
        ImmutableArray<FeatureRange?> levels =
            [.. Content.Nodes.Select(entry => Members.IsHere(entry.Id, Now) ? FeatureRange.OfThisBuild : null)];
        if (Snapshot is { } last && ReferenceEquals(last.Content, Content) && last.Levels.SequenceEqual(levels)
            && ReferenceEquals(last.Penalties, Penalties.All))
            return;
        var statuses = levels.Select(static range => range is null ? NodeStatus.Unreachable : NodeStatus.Up);
        Snapshot = new TopologySnapshot(0, Content, [.. statuses]) { Levels = levels, Penalties = Penalties.All };
        node.Publish(Snapshot);
    }

    private void ReportSoon()
    {
        if (_isReportDue)
            return;
        _isReportDue = true;
        node.Machine.After(ReportDelayMicros, () =>
        {
            _isReportDue = false;
            SendReport();
        });
    }

    private void SendReport()
    {
        long before = _led.Version;
        var changes = _led.Refresh(node.Directory);
        if (changes.IsEmpty && Now - _reportedAt < ReportMicros)
            return;
        _reportedAt = Now;
        var report = Report(before, changes);
        if (!Members.Take(report, Now, node.LedElsewhere))
            Members.Take(Report(after: 0, _led.All), Now, node.LedElsewhere);
        Broadcast(world.Network.Measure(report));
    }

    private NodeReport Report(long after, ImmutableArray<LedShard> shards) => new(
        node.Id, node.ProcessId, Content.Epoch, after, _led.Version, shards, FeatureRange.OfThisBuild, Content.RequiredLevel,
        Penalties.Own, Penalties.Unheard, MemoryReport.Of(MemoryBudget.OfProcess, node.Directory), Slots);

    private void Take(ScaleNode from, NodeReport report)
    {
        if (Content.Find(report.Node) is null || !Members.Admit(report, Content, Now))
            return;
        if (!Members.Take(report, Now, node.LedElsewhere))
            world.Network.Send(node, from, new NodeReportRequest());
        if (report.Epoch < Content.Epoch && LeadsMeta && !Members[ShardId.Meta].Voters.Contains(report.Node))
            Push(from);
    }

    private void Broadcast(Sized message)
    {
        foreach (var other in _others)
            world.Network.Send(node, other, message);
    }
}
