namespace Cluster.Node.Resp;

/// <summary>What the clients of a node may take. See cluster.resp in hocon/reference.conf.</summary>
/// <param name="StallTimeout">Zero: none.</param>
public sealed record ClientLimits(int ConnectionsMax, long MemoryBytesMax, TimeSpan StallTimeout)
{
    public static readonly ClientLimits None = new(int.MaxValue, long.MaxValue, TimeSpan.Zero);
}
