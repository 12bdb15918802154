using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using Cluster.Shards.Host;
using Cluster.Shards.Topology.Bootstrap;

namespace Cluster.Actors.Membership;

using AkkaCluster = Akka.Cluster.Cluster;

/// <summary>
/// Carries out the decisions of <see cref="JoinCore"/> in Akka.Cluster. Akka's own seed nodes would need a fixed first node, and two nodes
/// that each took that role would form two clusters. Owned by the discovery actor.
/// </summary>
internal sealed class AkkaMembership(NodeContext node, JoinCore join, ActorSystem system, IActorRef self, ILoggingAdapter log)
{
    private const long RejoinMicros = 10_000_000;

    private long _joinedAt = long.MinValue / 2;

    /// <summary>Returns false if only a new ActorSystem can join the others.</summary>
    /// <param name="at">The discovery actor at an address.</param>
    public bool Follow(TopologyContent topology, long now, Func<string, ActorSelection> at)
    {
        var joined = JoinedNodes(topology, out _);
        if (join.MetaSuccessors(topology, joined.IsEmpty && node.LeadsMeta, now) is { IsEmpty: false } members)
            node.MetaShard?.Tell(new OfferLeadership(members), self);
        var cluster = AkkaCluster.Get(system);
        var decision = join.Decide(topology, joined, cluster.SelfMember.Status == MemberStatus.Joining, now);
        if (decision.Step != JoinStep.Rebuild && now - _joinedAt < RejoinMicros) return true;
        switch (decision.Step)
        {
            case JoinStep.Join:
                _joinedAt = now;
                log.Info("joining the Akka cluster at {Address}", decision.Address);
                cluster.JoinSeedNodes([Address.Parse(decision.Address)]);
                break;
            case JoinStep.Form:
                _joinedAt = now;
                log.Info("forming the Akka cluster");
                cluster.JoinSeedNodes([cluster.SelfAddress]);
                break;
            case JoinStep.AskForGrants:
                join.OnAnswer(node.Contact.Self.Id, join.OnRequest(node.Contact.Self.Id, "", now), now);
                foreach (string remote in decision.Ask)
                    at(remote).Tell(new GrantRequest(node.Contact.Self.Id, node.Contact.ProcessId), self);
                break;
            case JoinStep.Rebuild:
                return false;
        }

        return true;
    }

    /// <summary>Nodes of the topology that are members of the Akka cluster that this one is in; empty if it is in none.</summary>
    public ImmutableArray<Guid> JoinedNodes(TopologyContent topology, out string formed)
    {
        formed = "";
        var cluster = AkkaCluster.Get(system);
        if (!cluster.IsUp) return [];
        formed = node.Contact.Self.Remote;
        var joined = ImmutableArray.CreateBuilder<Guid>();
        foreach (var member in cluster.State.Members)
        {
            string remote = member.Address.ToString();
            foreach (var entry in topology.Nodes)
                if (entry.Remote == remote) joined.Add(entry.Id);
        }

        if (!joined.Contains(node.Contact.Self.Id)) joined.Add(node.Contact.Self.Id);
        return joined.ToImmutable();
    }
}
