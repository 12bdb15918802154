using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Membership;
using Cluster.Actors.Slots;
using Cluster.Shards.Topology.Placement;

namespace Cluster.Actors.Topology;

// Topology edits on the meta shard's leader. Queued edits are applied in order to the latest committed topology and logged as one record.
// The record names its predecessor (T2), so no unseen change is overwritten. If leadership is lost, callers get TRYAGAIN. Every edit is
// idempotent.
public sealed partial class TopologyActor
{
    private const long SweepMicros = 1_000_000;

    private readonly PlacementSweep _sweep;
    private readonly List<PendingEdit> _edits = [];
    private bool _proposing;
    private long _sweptAt;

    /// <param name="Change">Returns the next topology, null for no change, or an error.</param>
    /// <param name="Done">Called once, with an error or, after the commit, an empty string.</param>
    private sealed record PendingEdit(Func<TopologyContent, (string Error, TopologyContent? Changed)> Change, Action<string> Done);

    private void Edit(Func<TopologyContent, (string Error, TopologyContent? Changed)> change, Action<string> done)
    {
        if (!_node.LeadsMeta)
        {
            done(MetaMoved);
            return;
        }

        _edits.Add(new PendingEdit(change, done));
        NextRecord();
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

    private TopologyContent? AgreeOnSlotLimits(TopologyContent content, long now)
    {
        if (content.Level < FeatureLevels.PeerRequests) return null;
        var summaries = content.Nodes.Select(node =>
            node.Id == _node.Contact.Self.Id ? _node.Shards?.SlotPolicies.Summary : _node.Members.RecentReportOf(node.Id, now)?.Slots);
        return content.WithSlotDefaults(SlotDefaults.Agree(content.SlotDefaults, [.. summaries.Select(summary => summary?.Own)]));
    }

    private void NextRecord()
    {
        if (_proposing || _edits.Count == 0 || _recordLsn == Storage.Lsn.None || _recordIsOutdated) return;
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

        foreach (var edit in edits) edit.Done(committed ? "" : MetaMoved);
        NextRecord();
    }

    /// <summary>Pushes the topology to nodes without a meta replica. They would otherwise learn it only at their next contact.</summary>
    private void PushToOthers()
    {
        var members = _node.Members[Shards.ShardId.Meta];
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

        int moves = 0;
        for (int shard = Shards.ShardId.Meta; shard < next.ShardCount; shard++)
            if (!next.PlacementOf(shard).SequenceEqual(_content.PlacementOf(shard))) moves++;
        if (moves > 0) _log.Info("the placement of {Shards} shards has changed; CLUSTER PLACEMENT shows the progress", moves);
    }

    private void LogAway(TopologyContent next, NodeEntry node)
    {
        if (next.IsReader(node.Id)) _log.Warning("reader {Node} is unreachable", node.Name);
        else
            _log.Warning("node {Node} is unreachable: unless it returns within {ReplaceAfter}, "
                + "its replicas are re-created on other nodes. CLUSTER REPLACE {Argument} starts that now",
                node.Name, _node.Membership.ReplaceAfter, node.Name);
    }

    private const string MetaMoved = "TRYAGAIN the meta shard has another leader now, or none: try again";
}
