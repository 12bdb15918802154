namespace Cluster.Shards.Topology.Reports;

/// <summary>
/// Whether a node may destroy something by the limits in its topology (M16). They may have been raised while it was away. Pure.
/// </summary>
internal sealed class TopologyFreshness(Guid self, ShardMembersMap members)
{
    private bool _hasHeardEnough;

    public bool IsCurrent(TopologyContent content, long now)
    {
        bool hearsOther = false;
        foreach (var node in content.Nodes)
        {
            if (members.RecentReportOf(node.Id, now) is not { } report) continue;
            if (report.Epoch > content.Epoch) return false;
            hearsOther = true;
        }

        bool hearsLeader = members[ShardId.Meta].Leader is { } leader && (leader == self ? hearsOther : members.IsHere(leader, now));
        return _hasHeardEnough |= content.Nodes.Length == 1 || hearsLeader;
    }
}
