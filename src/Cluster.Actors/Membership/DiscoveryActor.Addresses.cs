using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Cluster.Actors.Topology;

namespace Cluster.Actors.Membership;

// Nodes pass on addresses that no topology lists: those of moved nodes, and of the founders of a cluster. So one correct seed node is
// enough. A second-hand address is only probed: links use only the address that a node reports itself.
public sealed partial class DiscoveryActor
{
    private void FollowAddress(ContactInfo info, long now)
    {
        if (Topology is not { } topology || info.Lineage is null) return;
        if (topology.Find(info.Node.Id) is { } listed && _node.Addresses.Heard(listed, info.Node.Remote, now))
        {
            _log.Info("{Node} is now at {Address}", listed.Name, info.Node.Remote);
            // A topology actor that starts later reads the addresses by itself.
            Context.ActorSelection($"/user/node/{TopologyActor.Name}").Tell(AddressesChanged.Instance, Self);
        }

        if (info.IsAnswer) return;
        var moved = topology.Nodes.Where(node => node.Id != info.Node.Id && _node.Addresses.RemoteOf(node) != node.Remote);
        if (moved.Select(_node.Addresses.RemoteOf).ToImmutableArray() is { IsEmpty: false } remotes)
            Sender.Tell(new NodesMoved(remotes), Self);
    }

    /// <summary>
    /// M3 needs the founders to see each other, even if each knows only this node. Only a fellow founder introduces them, because they
    /// need its confirmation. A node that knows of a cluster names a member instead.
    /// </summary>
    private void IntroduceFounders(ContactInfo info, long now)
    {
        if (Topology is not null || info.IsAnswer || info.Lineage is not null) return;
        if (_bootstrap.KnownMember is { } member)
        {
            Sender.Tell(new NodesMoved([member.Node.Remote]), Self);
            return;
        }

        if (info.Expect == 0 || info.Expect != _settings.Expect) return;
        var others = _contacts.Values
            .Where(other => now - other.At <= BootstrapCore.SeenMicros && other.Info.Lineage is null && other.Info.Expect == info.Expect)
            .Where(other => other.Info.Node.Id != info.Node.Id && !info.Sees.Contains(other.Info.Node.Id));
        if (others.Select(other => other.Info.Node.Remote).ToImmutableArray() is { IsEmpty: false } remotes)
            Sender.Tell(new NodesMoved(remotes), Self);
    }

    private void OnNodesMoved(NodesMoved message)
    {
        if (_ended) return;
        foreach (string remote in message.Remotes.Take(Topology?.Nodes.Length ?? Math.Max(1, _settings.Expect)).Except(ContactPoints()))
            if (remote != _settings.Self.Remote) At(remote).Tell(OwnInfo(isAnswer: false, Now), Self);
    }
}
