namespace Cluster.Shards.Topology.Bootstrap;

/// <summary>
/// Decides who gives way when nodes of two clusters meet (M3). A member without seed nodes that has lost its disk founds a cluster of one
/// at its old address, unless it hears its own in time. That node must yield, whichever process has started first. Pure.
/// </summary>
internal static class ForeignClusters
{
    public static string Conflict(TopologyContent own, ContactInfo other) =>
        $"this node's data folder belongs to cluster {own.ClusterId}, "
        + $"but {other.Node.Name} at {other.Node.Remote} belongs to cluster {other.ClusterId}: check data-dir and seed-nodes"
        + (own.Nodes.Length > 1 ? "" : $". To join that cluster, move this folder away, and start with {other.Node.Remote} as a seed node");

    /// <summary>The other node is alone, at the address of a member of this cluster.</summary>
    public static bool MayBeLostMember(TopologyContent own, ContactInfo other) =>
        other.Members.Length <= 1 && own.Nodes.Any(node => node.Remote == other.Node.Remote);

    /// <summary>A majority of the other cluster runs, and has a member at this node's address. A stray node proves nothing.</summary>
    public static bool IsLostMemberOf(TopologyContent theirs, ContactInfo other, TopologyContent own, string ownRemote) =>
        own.Nodes.Length == 1 && other.ClusterId == theirs.ClusterId && theirs.Nodes.Any(node => node.Remote == ownRemote)
        && 2 * other.Members.Count(node => !theirs.IsReader(node)) > theirs.Nodes.Count(node => !theirs.IsReader(node.Id));
}
