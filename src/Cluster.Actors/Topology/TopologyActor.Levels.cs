using System.Collections.Immutable;
using Akka.Event;
using Cluster.Actors.Membership;

namespace Cluster.Actors.Topology;

// Raising the feature level (docs/design/membership.md#feature-levels): a request makes the next level required, each node stores and
// reports that, and the meta shard's current leader then enables it.
public sealed partial class TopologyActor
{
    /// <summary>What the topology on this node's disk requires.</summary>
    private int _storedLevel;

    private int _storedNodes;

    /// <summary>Null unless the node is reachable.</summary>
    private NodeLevels? LevelsOf(Guid node) => _node.Members.IsHere(node, _clock.Now) ? _node.Members.LevelsOf(node) : null;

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

    /// <summary>The first request may have been lost with an actor that failed on a full disk.</summary>
    private void StoreLevel()
    {
        if (_storedLevel < _content.RequiredLevel || _storedNodes < _content.Nodes.Length)
            _contact.Tell(new TopologyChanged(_content), Self);
    }

    private void ContinueRaise()
    {
        // A stored level is permanent, so reachability does not matter here.
        if (_content.IsBeingRaised && _node.LeadsMeta && !_proposing && LevelRules.Finish(_content, _node.Members.LevelsOf) is not null)
            Edit(content => ("", LevelRules.Finish(content, _node.Members.LevelsOf)), static _ => { });
    }

    /// <summary>The only automatic raise: after a clock incident, timestamps stay wrong until leaders may write clock records.</summary>
    private void RaiseForClockRecords()
    {
        if (_content.RequiredLevel >= FeatureLevels.ClockRecords || _proposing || _edits.Count > 0 || !_node.Clocks.RecordsNeeded) return;
        if (LevelRules.Begin(_content, LevelsOf).Changed is not { RequiredLevel: >= FeatureLevels.ClockRecords }) return;
        _log.Warning("a shard's timestamps differ from the time of day; the feature level is raised so that they can be corrected");
        // A failed edit is repeated at the next tick.
        Edit(content => LevelRules.Begin(content, LevelsOf), static _ => { });
    }

    private void OnRaised()
    {
        _log.Info("the cluster is at feature level {Level}: builds that do not support it are now rejected", _content.Level);
        AskAgain();
    }

    private ImmutableArray<FeatureRange?> Levels()
    {
        var levels = ImmutableArray.CreateBuilder<FeatureRange?>(_content.Nodes.Length);
        foreach (var node in _content.Nodes) levels.Add(LevelsOf(node.Id)?.Range);
        return levels.MoveToImmutable();
    }
}
