using Cluster.Actors;

namespace Cluster.Server.Hosting;

/// <summary>
/// A first node that has lost its disk makes new secrets and a second cluster, unless the earlier one dials it during its start (M48).
/// If that comes later, neither can prove anything to the other. So the node gives way only while it has nothing to serve: whoever reaches
/// its port could otherwise stop a cluster that is in use.
/// </summary>
internal static class SecondCluster
{
    /// <summary>Why the node stops, now that a node with other secrets has dialled it. Null if it goes on.</summary>
    public static string? RefusalOf(NodeContext node, string dialler)
    {
        bool wasAlwaysAlone = node.Topology?.Content is { Nodes.Length: 1, Life: null or { Left.IsEmpty: true }, RestoredFrom: null };
        bool isEmpty = node.Shards?.Directory.Running.All(cell => cell is { IsSizeLocal: true, Keys: 0, LocalSize.AllBytes: 0 }) == true;
        return wasAlwaysAlone && isEmpty
            ? $"this node has created an empty cluster, but the one at {dialler} expects a member at its address. To rejoin, move "
                + $"{node.Contact.DataFolder} away, run `cluster token` on one of its nodes, and add --join TOKEN here. "
                + "To keep the new cluster, stop that node, or forget this one there"
            : null;
    }
}
