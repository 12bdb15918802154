using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Membership;
using Cluster.Actors.Peers;
using Cluster.Actors.Remoting;
using Cluster.Actors.Shards;
using Cluster.Actors.Slots;
using Cluster.Shards.Topology.Reports;
using Cluster.Storage.Memory;

namespace Cluster.Actors.Topology;

// The exchange of NodeReport messages.
public sealed partial class TopologyActor
{
    private const long ReportMicros = 1_000_000;

    /// <summary>The elections of one failover share a report.</summary>
    private static readonly TimeSpan ReportDelay = TimeSpan.FromMilliseconds(10);

    private readonly IActorRef _self = Context.Self;
    private readonly ShardDirectory? _directory;
    private readonly NodePeers _peers;
    private readonly MonotonicClock _clock;
    private readonly LedShards _led;
    private readonly LeaderPenalties _penalties;
    private readonly RemotingTls? _tls = Context.System.Settings.Setup.Get<RemotingTls>().GetOrElse(null!);
    private long _reportedAt = long.MinValue / 2;
    private string? _replicas;

    private bool Hears(Guid node) => node == _node.Contact.Self.Id || _node.Members.IsHere(node, _clock.Now);

    private void ReviewPenalties(long now)
    {
        var cutBefore = _penalties.Cut;
        bool isNews = _penalties.Review(_content, _tls?.IsRefused() == true, now);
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
        _node.Shards?.SlotPolicies.Summary) { Replicas = _replicas, Settled = _node.Members.Settled.Leaderless(_content, Hears) };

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

    private sealed class LeadershipBegan : IDeadLetterSuppression;

    private sealed class ReportDue;
}
