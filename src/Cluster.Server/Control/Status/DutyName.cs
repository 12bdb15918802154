using Cluster.Shards.Topology;

namespace Cluster.Server.Control.Status;

/// <summary>A node's duty, as both ports show it.</summary>
internal static class DutyName
{
    public static string Of(NodeDuty duty) => duty switch
    {
        NodeDuty.Serving => "serving",
        NodeDuty.Draining => "draining",
        _ => "given-up",
    };
}
