namespace Cluster.Actors.Membership;

/// <summary>A node was heard at another address. From DiscoveryActor to TopologyActor; local.</summary>
internal sealed class AddressesChanged
{
    public static readonly AddressesChanged Instance = new();
}
