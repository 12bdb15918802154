using Cluster.Actors.Membership;
using Xunit;

namespace Cluster.Actors.Tests.Membership;

public sealed class NodeAddressesTests
{
    private readonly NodeEntry _node = new(Guid.NewGuid(), "n1", "listed", "", "", "");
    private readonly NodeAddresses _addresses = new();

    [Fact]
    public void A_heard_address_holds_until_the_topology_lists_another()
    {
        Assert.False(_addresses.Heard(_node, "new", now: 0));
        Assert.True(_addresses.Heard(_node, "new", NodeAddresses.HeldMicros));
        Assert.False(_addresses.Heard(_node, "new", NodeAddresses.HeldMicros + 1));
        Assert.Equal("new", _addresses.RemoteOf(_node));
        Assert.Equal("newer", _addresses.RemoteOf(_node with { Remote = "newer" }));
    }

    [Fact]
    public void A_copy_takes_the_address_only_while_the_listed_node_is_unreachable()
    {
        _addresses.Heard(_node, "listed", now: 0);
        Assert.False(_addresses.Heard(_node, "copy", NodeAddresses.HeldMicros - 1));
        _addresses.Heard(_node, "listed", NodeAddresses.HeldMicros);
        Assert.False(_addresses.Heard(_node, "copy", 9 * NodeAddresses.HeldMicros)); // This process was paused meanwhile.
        Assert.True(_addresses.Heard(_node, "copy", 10 * NodeAddresses.HeldMicros));
        Assert.True(_addresses.Heard(_node, "listed", 10 * NodeAddresses.HeldMicros + 1));
        Assert.Equal("listed", _addresses.RemoteOf(_node));
    }

    [Fact]
    public void Members_that_exchange_names_and_addresses_keep_their_replicas()
    {
        var other = new NodeEntry(Guid.NewGuid(), "n2", "other", "", "", "");
        var content = TopologyContent.Initial(Guid.NewGuid(), 1, 3, [_node, other]).WithAnnounced(other with { Id = _node.Id })!;
        Assert.Equal(NodeDuty.Serving, content.MarkOf(other.Id).Duty);
    }
}
